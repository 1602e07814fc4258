package storage

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/writeback"
)

func TestListingDuringASnapshotWarnsOfNothing(t *testing.T) {
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, snapshotsDir), 0o700); err != nil {
		t.Fatal(err)
	}
	store, _, err := openSnapshots(dir, HCLogger(logger), writeback.Config{})
	if err != nil {
		t.Fatal(err)
	}
	sink, err := store.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer sink.Cancel()
	finished, err := store.List()
	if err != nil || len(finished) > 0 || log.Len() > 0 {
		t.Errorf("got %v, %v and the log %q, want nothing", finished, err, log.String())
	}
}
