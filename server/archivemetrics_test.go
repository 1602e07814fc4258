package server

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// scrapedArchive returns the archive's metrics of a node whose clock shows 100 s.
func scrapedArchive(status *clusterop.ArchiveStatus) string {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		scrape{out}.archive(clusterop.NodeStatus{Time: 100_000, Archive: status})
	}))
	response := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
	return response.Body.String()
}

func TestArchiveMetricsFollowTheStatus(t *testing.T) {
	t.Parallel()
	if got := scrapedArchive(nil); got != "" {
		t.Errorf("a node without an archive reports %s", got)
	}
	for status, lines := range map[clusterop.ArchiveStatus][]string{
		{Started: 10_000}: {"restore_point_age_seconds 90", "restore_point_timestamp_seconds 0", "gaps_total 0"},
		{Started: 10_000, Newest: 87_500, Uploaded: 7, Failures: 3, Gaps: 2}: {
			"restore_point_age_seconds 12.5", "restore_point_timestamp_seconds 87.5", "uploaded_bytes_total 7", "failures_total 3", "gaps_total 2",
		},
	} {
		got := scrapedArchive(&status)
		for _, want := range lines {
			if !strings.Contains(got, "\nringraft_archive_"+want+"\n") {
				t.Errorf("%+v: no line %s in\n%s", status, want, got)
			}
		}
	}
}
