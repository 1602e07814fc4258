package shard

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
	"github.com/ringraft/ringraft/op"
)

// TestRefusedChangesDoNotFillTheLog, neither by their number nor by their length.
func TestRefusedChangesDoNotFillTheLog(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var text bytes.Buffer
		a := newAdmin(adminConfig{log: slog.New(slog.NewTextHandler(&text, nil))})
		req := op.Request{Op: op.SetConfig{Name: "max-bytes", Value: strings.Repeat("9", 1<<20)}}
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
