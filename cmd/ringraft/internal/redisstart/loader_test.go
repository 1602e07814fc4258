package redisstart

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/redisconf"
)

func TestAnEmptiedMemberStartsAndKeepsItsDump(t *testing.T) {
	t.Parallel()
	var dump bytes.Buffer
	w := rdb.NewWriter(&dump, rdb.Redis)
	w.Annotate(memberMark, "1")
	dir := t.TempDir()
	if err := errors.Join(w.Close(), os.WriteFile(filepath.Join(dir, "dump.rdb"), dump.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	steps, err := New(Config{Data: filepath.Join(dir, "data"), Dir: dir, Files: redisconf.Default().Files, Logger: slog.New(slog.DiscardHandler)})
	if err != nil || steps.Loads() {
		t.Fatalf("got %v, want a start without a load", err)
	}
	if kept, _ := os.ReadFile(filepath.Join(dir, "dump.rdb.unloaded")); !bytes.Equal(kept, dump.Bytes()) {
		t.Errorf("the kept file has %q, want the dump", kept)
	}
}
