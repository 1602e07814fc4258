package main

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/released"
	"github.com/ringraft/ringraft/server"
)

func TestBackupsOfEarlierReleasesAreRestored(t *testing.T) {
	t.Parallel()
	for _, name := range append(released.Backups(), released.Exports()...) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			backup, err := released.File(name)
			must(err)
			file := filepath.Join(t.TempDir(), "backup")
			must(os.WriteFile(file, backup, 0o600))
			var cfg server.LocalConfig
			commands := []string{"import"}
			if path.Base(name) == "backup" {
				saved, err := newBackupReader(bytes.NewReader(backup))
				must(err)
				began := time.Now()
				cfg.Clock = func() int64 { return saved.Time + time.Since(began).Milliseconds() } // nothing has expired, whatever the date is
				commands = []string{"snapshot verify", "snapshot restore"}
			}
			endpoints := server.NewLocal(t, cfg).Endpoints()
			for _, command := range commands {
				env := map[string]string{"RINGRAFT_ENDPOINTS": endpoints[0], "RINGRAFT_TIMEOUT": "2m"}
				if o := (invocation{env: env}).run(t, append(strings.Fields(command), file)...); o.code != exitDone {
					t.Fatalf("%s: exit code %d: %s", command, o.code, o.err)
				}
			}
			c, err := client.New(t.Context(), client.Config{Endpoints: endpoints, RequestTimeout: 2 * time.Minute})
			must(err)
			defer c.Close()
			want, _, err := released.RecordedViews(name)
			must(err)
			got, err := released.View(t.Context(), c, released.Kept)
			if must(err); len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("clients miss:\n%s\nand see:\n%s", strings.Join(released.Without(want, got), "\n"), strings.Join(released.Without(got, want), "\n"))
			}
		})
	}
}
