package archiver

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// health collects the outcomes of a node's uploads. It logs one warning when they begin to fail, and one line when all work again.
type health struct {
	log *slog.Logger

	mu       sync.Mutex
	status   clusterop.ArchiveStatus
	problems map[string]string // by task
}

// report notes the last outcome of a task. After the end of ctx, the task has no problem any more.
func (h *health) report(ctx context.Context, task string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	failing := len(h.problems) > 0
	if err != nil && ctx.Err() == nil {
		h.problems[task] = task + ": " + err.Error()
		h.status.Failures++
		if !failing {
			h.log.Warn("archiving fails, and is tried again; writes continue", "err", h.problems[task])
		}
		return
	}
	delete(h.problems, task)
	if failing && len(h.problems) == 0 && ctx.Err() == nil {
		h.log.Info("archiving works again")
	}
}

func (h *health) noteUpload(bytes int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.status.Uploaded += bytes
}

func (h *health) noteRestorable(time int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.status.Newest = max(h.status.Newest, time)
}

func (h *health) noteGap(group uint64, end int64) {
	h.log.Warn("the archive cannot be continued from the log, and gets a new base; ringraft archive status shows the gap", "group", group)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.status.Gaps++
	h.status.LastGap = max(h.status.LastGap, end)
}

func (h *health) noteUnshared(unshared bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.status.Unshared = unshared
}

// newest returns the time of the newest restore point that the node knows.
func (h *health) newest() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.status.Newest
}

func (h *health) current() clusterop.ArchiveStatus {
	h.mu.Lock()
	defer h.mu.Unlock()
	status := h.status
	if len(h.problems) > 0 {
		status.Problem = slices.Min(slices.Collect(maps.Values(h.problems)))
	}
	return status
}
