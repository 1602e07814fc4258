package server

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/internal/backlog"
)

// The metrics of queues, outboxes and sagas. A node reports the groups that it leads, so a sum over all nodes counts everything once.

var (
	queueJobs   = gauge("queue_jobs", "Jobs by state: ready, delayed, claimed, behind or dead.", "queue", "state")
	queueOldest = gauge("queue_oldest_age_seconds", "Time since the oldest ready job was pushed, or else since a job was due. 0 while the queue is paused.", "queue")

	outboxEvents = gauge("outbox_events", "Stored events, including handled ones.", "outbox")
	outboxOldest = gauge("outbox_oldest_age_seconds", "Age of the oldest stored event.", "outbox")
	outboxDead   = gauge("outbox_dead_letters", "Events that no consumer group has handled, in an outbox whose name ends in .aside.", "outbox")

	consumerEvents  = gauge("outbox_pending_events", "Stored events that a consumer group has not handled.", "outbox", "consumer")
	consumerOldest  = gauge("outbox_pending_age_seconds", "Age of the oldest pending event.", "outbox", "consumer")
	consumerDropped = gauge("outbox_dropped_events", "Events that expired or were evicted before a consumer group handled them. They count until it reads past them.", "outbox", "consumer")

	sagasUnfinished = gauge("sagas_unfinished", "Sagas that are neither done nor undone, including stuck ones.", "saga")
	sagasStuck      = gauge("sagas_stuck", "Sagas that need attention.", "saga")
	sagasOldest     = gauge("sagas_oldest_age_seconds", "Age of the oldest unfinished saga that has attempts left.", "saga")

	surveyAge = gauge("backlog_survey_age_seconds", "Age of the figures of queues, outboxes and sagas.")

	backlogMetrics = []metric{
		queueJobs, queueOldest, outboxEvents, outboxOldest, outboxDead, consumerEvents, consumerOldest, consumerDropped,
		sagasUnfinished, sagasStuck, sagasOldest, surveyAge,
	}
)

func (s scrape) backlogs(r backlog.Report) {
	label := func(name string) string { return cmp.Or(labelOf(name), "(other)") }
	for name, c := range r.Queues {
		for state, jobs := range map[string]int64{"ready": c.Waiting, "delayed": c.Delayed, "claimed": c.Claimed, "behind": c.Behind, "dead": c.Failed} {
			s.tell(queueJobs, float64(jobs), label(name.Of), state)
		}
		s.tell(queueOldest, c.Oldest.Seconds(), label(name.Of))
	}
	tell := func(c backlog.Counts, waiting, failed, oldest metric, labels ...string) {
		s.tell(waiting, float64(c.Waiting), labels...)
		s.tell(failed, float64(c.Failed), labels...)
		s.tell(oldest, c.Oldest.Seconds(), labels...)
	}
	for name, c := range r.Outboxes {
		tell(c, outboxEvents, outboxDead, outboxOldest, label(name.Of))
	}
	for name, c := range r.Consumers {
		tell(c, consumerEvents, consumerDropped, consumerOldest, label(name.Of), label(name.Consumer))
	}
	for name, c := range r.Sagas {
		tell(c, sagasUnfinished, sagasStuck, sagasOldest, label(name.Of))
	}
	s.tell(surveyAge, r.Age.Seconds())
}

// labelOf escapes any bytes as in a Go string, so different names get different labels. Labels in parentheses are reserved.
func labelOf(name string) string {
	quoted := strconv.Quote(name)
	label := quoted[1 : len(quoted)-1]
	if rest, reserved := strings.CutPrefix(label, "("); reserved {
		return `\x28` + rest
	}
	return label
}

// ledGroups returns the groups of data that a node leads.
func ledGroups(status clusterop.NodeStatus) (groups []uint64) {
	for _, r := range status.Replicas {
		if r.Role == "leader" && r.Group != 0 {
			groups = append(groups, r.Group)
		}
	}
	return groups
}
