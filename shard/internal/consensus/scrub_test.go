package consensus

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/shard/storage"
)

func TestADamagedSnapshotIsWrittenAnew(t *testing.T) {
	t.Parallel()
	edit := func(file string, change func([]byte) []byte) func(string) error {
		return func(dir string) error {
			b, err := os.ReadFile(filepath.Join(dir, file))
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(dir, file), change(b), 0o600)
		}
	}
	inMeta := func(old, changed string) func(string) error {
		return edit("meta.json", func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(changed), 1) })
	}
	damages := map[string]func(dir string) error{
		"a flipped bit":   edit("state.bin", func(b []byte) []byte { return append(b[:len(b)-1], b[len(b)-1]^1) }),
		"a short state":   edit("state.bin", func(b []byte) []byte { return b[:len(b)/2] }),
		"no state":        func(dir string) error { return os.Remove(filepath.Join(dir, "state.bin")) },
		"no snapshot":     os.RemoveAll,
		"broken metadata": inMeta("{", "["),
		"a later index":   inMeta(`"Index":`, `"Index":99`),
		"another member":  inMeta("n3", "n7"),
	}
	bubble.Test(t, func(t *testing.T) {
		g := newEnsemble(t, 3, staging{machine: func(string) Machine { return SmallMachine(new(tally)) }, snapshotAfter: 1 << 20, log: storage.LogShared})
		defer g.close()
		leader, followers := g.leader()
		node := followers[0].node
		time.Sleep(5 * time.Second)
		followers[0].Snapshot()
		for name, damage := range damages {
			time.Sleep(time.Second)
			g.stop(node)
			g.start(node) // from the snapshot of the last repair, and without a later entry
			r := g.replicas[node]
			r.host.cfg.AskBlank = func(ctx context.Context, _ string, group uint64) { leader.host.AppendBlank(ctx, group) }
			time.Sleep(5 * time.Second)
			r.scrubber.scrub(0)
			dirs, _ := filepath.Glob(filepath.Join(filepath.Dir(t.TempDir()), "*", node, "groups", "*", "snapshots", "*"))
			if len(dirs) != 1 || r.Status().SnapshotDamaged {
				t.Fatalf("before %s: snapshots %v, damaged %t; want one sound one", name, dirs, r.Status().SnapshotDamaged)
			}
			if err := damage(dirs[0]); err != nil {
				t.Fatal(err)
			}
			r.scrubber.scrub(0)
			if !r.Status().SnapshotDamaged {
				t.Fatalf("%s is not found", name)
			}
			for range 2 {
				time.Sleep(time.Second)
				r.scrubber.scrub(0)
			}
			if r.Status().SnapshotDamaged {
				t.Fatalf("%s is not repaired", name)
			}
		}
	})
}
