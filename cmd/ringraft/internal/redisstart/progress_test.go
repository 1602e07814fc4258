package redisstart

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestALongLoadLogsItsProgress(t *testing.T) {
	path := filepath.Join(t.TempDir(), "part")
	if err := os.WriteFile(path, make([]byte, 100), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		progress := newProgressLog(slog.New(slog.NewTextHandler(&log, nil)), "importing", []string{path, path})
		for range 12 {
			time.Sleep(time.Second)
			if _, err := progress.Write(make([]byte, 10)); err != nil {
				t.Fatal(err)
			}
		}
		got := regexp.MustCompile(`percent=\d+`).FindAllString(log.String(), -1)
		want := []string{"percent=25", "percent=50"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
