package recovery

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/released"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/server"
)

func TestReleasedArchivesAndBackupsWithRedisSlotsAreRestored(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	clusters := slices.DeleteFunc(released.Clusters(), func(name string) bool { return !released.HasWitness(name) })
	if len(clusters) == 0 {
		t.Fatal("no recorded cluster has an archive")
	}
	for _, cluster := range clusters {
		for _, source := range []string{released.ArchiveDir, released.BackupFile} {
			t.Run(cluster+"/"+source, func(t *testing.T) { restoreReleased(t, cluster, source) })
		}
	}
}

func restoreReleased(t *testing.T, cluster, source string) {
	dir := t.TempDir()
	killed, err := released.Unpack(cluster, dir)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	clock := func() int64 { return killed.Add(time.Since(began)).UnixMilli() } // nothing has expired, whatever the date is
	local := server.NewLocal(t, server.LocalConfig{Nodes: 1, Slots: "redis", Clock: clock})
	env := map[string]string{"RINGRAFT_ENDPOINTS": local.Endpoints()[0], "RINGRAFT_TIMEOUT": "2m"}
	outcome := clitest.Invocation{Env: env}.Run(t, "snapshot", "restore", filepath.Join(dir, source))
	if outcome.Code != console.ExitDone {
		t.Fatalf("exit code %d: %s", outcome.Code, outcome.Err)
	}

	c, err := client.New(t.Context(), client.Config{Endpoints: local.Endpoints(), User: released.Admin, Secret: released.Secret, DialTimeout: time.Minute, RequestTimeout: 2 * time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	want, _, err := released.RecordedViews(cluster)
	if err != nil {
		t.Fatal(err)
	}
	got, err := released.View(t.Context(), c, released.Kept)
	if err != nil || len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("%v; clients miss %q, and see %q", err, released.Without(want, got), released.Without(got, want))
	}
	if err := released.CheckLongWrites(local.Redis()[0]); err != nil {
		t.Error(err)
	}
}
