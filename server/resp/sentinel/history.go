package sentinel

import (
	"cmp"
	"slices"
	"time"
)

// history is what the watcher remembers of earlier views. It never changes, so any goroutine may read it.
type history struct {
	master    Instance             // the last one; zero if this node has known none since its start
	epoch     uint64               // of that master
	elected   time.Time            // when this node has first seen it in that role
	lost      time.Time            // since when there is no master; zero while there is one
	downSince map[string]time.Time // of replicas and Sentinels, by address
}

// after returns the history that includes a view.
func (h history) after(v View, now time.Time) history {
	switch {
	case v.hasMaster():
		if h.master.Node != v.Master.Node {
			h.elected = now
		}
		h.master = v.Master
		h.epoch = v.Epoch
		h.lost = time.Time{}
	case h.lost.IsZero():
		h.lost = now
	}
	before := h.downSince
	h.downSince = map[string]time.Time{}
	for _, i := range slices.Concat(v.Replicas, v.Sentinels) {
		if i.Down {
			h.downSince[i.Address] = cmp.Or(before[i.Address], now)
		}
	}
	return h
}

// report is a view with its history, for a reply.
type report struct {
	View
	history history
	now     time.Time
}

// newReport presents the last master as down if there is none, as Redis does.
func newReport(v View, h history, now time.Time) report {
	h = h.after(v, now)
	if !v.hasMaster() {
		v.Master = h.master
		v.Master.Down = true
		v.Epoch = h.epoch
		v.Silence = max(v.Silence, now.Sub(h.lost))
		v.Replicas = slices.DeleteFunc(slices.Clone(v.Replicas), func(i Instance) bool { return i.Node == h.master.Node })
	}
	return report{View: v, history: h, now: now}
}

func (v report) downTime(i Instance) time.Duration {
	if i == v.Master {
		return v.now.Sub(v.history.lost)
	}
	return v.now.Sub(v.history.downSince[i.Address])
}
