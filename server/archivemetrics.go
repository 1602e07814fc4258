package server

import (
	"github.com/ringraft/ringraft/internal/op/archivehealth"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// The metrics of the archive. A node without one reports none of them, so their alerts stay silent.

var (
	archiveAge      = gauge("archive_restore_point_age_seconds", "Age of the newest restore point that the node knows, or else the time since it began to archive.")
	archiveNewest   = gauge("archive_restore_point_timestamp_seconds", "Unix time of that restore point. 0 if the node has heard of none since it started.")
	archiveUploaded = counter("archive_uploaded_bytes", "Bytes that the node has written to the archive.")
	archiveFailures = counter("archive_failures", "Failed attempts to write to the archive.")
	archiveGaps     = counter("archive_gaps", "How often a group's log could not be continued in the archive. Times in a gap cannot be restored.")

	archiveMetrics = []metric{archiveAge, archiveNewest, archiveUploaded, archiveFailures, archiveGaps}
)

func (s scrape) archive(status clusterop.NodeStatus) {
	if status.Archive == nil {
		return
	}
	s.tell(archiveAge, archivehealth.Age(status).Seconds())
	s.tell(archiveNewest, float64(status.Archive.Newest)/1000)
	s.tell(archiveUploaded, float64(status.Archive.Uploaded))
	s.tell(archiveFailures, float64(status.Archive.Failures))
	s.tell(archiveGaps, float64(status.Archive.Gaps))
}
