package admin

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/group"
)

// TestRefusedChangesDoNotFillTheLog, neither by their number nor by their length.
func TestRefusedChangesDoNotFillTheLog(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var text bytes.Buffer
		a := New(Config{Log: slog.New(slog.NewTextHandler(&text, nil))})
		req := op.Request{Op: clusterop.SetConfig{Name: "max-bytes", Value: strings.Repeat("9", 1<<20)}}
		for range 3 {
			for range 100 {
				a.logChange(req, op.Invalid("value", "is wrong"))
			}
			time.Sleep(refusalPause)
		}
		a.logChange(req, nil)
		a.logChange(req, nil)
		if lines := strings.Count(text.String(), "\n"); lines != 5 || text.Len() > 5*500 {
			t.Errorf("%d lines with %d bytes; want one for each second of refusals, and one for each change", lines, text.Len())
		}
	})
}

// TestLongClusterOperationsKeepNoClientOut: each client begins with a greeting and the cluster map.
func TestLongClusterOperationsKeepNoClientOut(t *testing.T) {
	t.Parallel()
	a := New(Config{
		Context: t.Context(), ClusterID: func() string { return "c" },
		Map: func() *placement.Map { return &placement.Map{Epoch: 1} },
	})
	release := make(chan struct{})
	for a.running.Start(func() { <-release }) {
	}
	for _, tt := range []struct {
		op   op.Op
		done bool
	}{{clusterop.Hello{}, true}, {clusterop.ClusterMap{}, true}, {clusterop.Status{}, false}} {
		answer := make(chan op.Result, 1)
		a.Serve(op.Request{Op: tt.op}, group.ReplyFunc(func(res op.Result) { answer <- res }))
		if res := <-answer; (res.Err == nil) != tt.done || tt.done && len(res.Detail) == 0 {
			t.Errorf("%s: %v, %d bytes", tt.op.Code(), res.Err, len(res.Detail))
		}
	}
	close(release)
	if err := a.Close(); err != nil {
		t.Error(err)
	}
}
