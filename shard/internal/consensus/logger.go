package consensus

import (
	"context"
	"log/slog"

	"github.com/hashicorp/go-hclog"

	"github.com/ringraft/ringraft/shard/storage"
)

// raftLogger writes the log of Raft at level debug. Raft logs an error many times a second if a
// node is unreachable, and a dozen lines per election. The replica itself logs what matters.
func raftLogger(l *slog.Logger) hclog.Logger {
	return storage.HCLogger(slog.New(debugHandler{l.Handler()}))
}

// debugHandler changes the level of every line to debug.
type debugHandler struct{ slog.Handler }

func (h debugHandler) Enabled(ctx context.Context, _ slog.Level) bool {
	return h.Handler.Enabled(ctx, slog.LevelDebug)
}

func (h debugHandler) Handle(ctx context.Context, r slog.Record) error {
	r.Level = slog.LevelDebug
	return h.Handler.Handle(ctx, r)
}

func (h debugHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return debugHandler{h.Handler.WithAttrs(attrs)}
}

func (h debugHandler) WithGroup(name string) slog.Handler {
	return debugHandler{h.Handler.WithGroup(name)}
}
