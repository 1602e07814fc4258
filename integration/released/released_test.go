package released

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// promised is what the releases wrote: a feature level, and formats that their data must have.
var promised = map[string]struct {
	level           uint64
	clusters        []string
	snapshots, logs []string
}{
	"15f3881a": {1, []string{"bolt", "shared", "wal"}, []string{"snapshot 4"}, []string{"entry 2"}},
	"b84eec65": {37, []string{"bolt", "restoring", "shared"}, []string{"snapshot 5", "snapshot 6", "snapshot 7"}, []string{"entry 3", "split", "inherit", "refill"}},
	"a2a49acf": {43, []string{"bolt", "restoring", "shared"}, []string{"snapshot 8"}, []string{"entry 3", "split", "inherit", "refill", "staged"}},
	"274f57ed": {49, []string{"bolt", "restoring", "shared"}, []string{"snapshot 8"}, []string{"entry 3", "refill", "staged", "flush", "replace", "upload"}},
	"8d108540": {49, []string{"bolt", "restoring", "shared"}, []string{"snapshot 8"}, []string{"entry 3", "refill", "staged", "flush", "replace", "upload"}},
	"6bfd456b": {
		57, []string{"bolt", "restoring", "shared", "witness"}, []string{"snapshot 8", "hash xxhash", "hash redis"},
		[]string{"entry 3", "refill", "staged", "flush", "replace", "upload", "note-flush", "draft-string"},
	},
	"a3bbd3d4": {
		58, []string{"bolt", "restoring", "shared", "witness"}, []string{"snapshot 8", "hash xxhash", "hash redis"},
		[]string{"entry 3", "refill", "staged", "flush", "replace", "upload", "note-flush", "draft-string"},
	},
	"d7f531e7": {
		59, []string{"bolt", "restoring", "shared", "witness"}, []string{"snapshot 8", "hash xxhash", "hash redis"},
		[]string{"entry 3", "refill", "staged", "flush", "replace", "upload", "note-flush", "draft-string", "series"},
	},
	"073c555e": {
		60, []string{"bolt", "restoring", "shared", "witness"},
		[]string{"snapshot 8", "hash xxhash", "hash redis", "compressed", "dictionary", "lease", "full group"},
		[]string{"entry 3", "refill", "staged", "flush", "replace", "upload", "note-flush", "draft-string", "series"},
	},
}

func TestEveryReleaseOpensWhole(t *testing.T) {
	t.Parallel()
	for release, want := range promised {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			snapshots, logs := Kinds{}, Kinds{}
			for _, name := range want.clusters {
				got := readAsRecorded(t, release+"/"+name)
				if name != "restoring" && !HasWitness(name) {
					wantKinds(t, name+", snapshots", got.Snapshots, SnapshotKindsAt(want.level))
					wantKinds(t, name+", logs", got.Logs, LogKindsAt(want.level))
				}
				snapshots.add(got.Snapshots)
				logs.add(got.Logs)
			}
			wantKinds(t, "all snapshots", snapshots, append([]string{"meta group"}, want.snapshots...))
			wantKinds(t, "all logs", logs, append([]string{"meta group"}, want.logs...))
		})
	}
}

func (k Kinds) add(more Kinds) {
	for kind, there := range more {
		k[kind] = k[kind] || there
	}
}

func readAsRecorded(t *testing.T, cluster string) Contents {
	t.Helper()
	dir := t.TempDir()
	if _, err := Unpack(cluster, dir); err != nil {
		t.Fatal(err)
	}
	got, err := Read(dir)
	if err != nil {
		t.Fatalf("%s: %v", cluster, err)
	}
	want, err := File(cluster + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	if got.Text != string(want) {
		gotLines, wantLines := strings.Split(got.Text, "\n"), strings.Split(string(want), "\n")
		t.Errorf("%s differs from %[1]s.txt. It lacks:\n%s\nand has:\n%s", cluster,
			strings.Join(Without(wantLines, gotLines), "\n"), strings.Join(Without(gotLines, wantLines), "\n"))
	}
	return got
}

func wantKinds(t *testing.T, where string, got Kinds, want []string) {
	t.Helper()
	if missing := got.Missing(want); len(missing) > 0 {
		t.Errorf("%s: %q are missing", where, missing)
	}
}

func TestBackupsHaveEveryKind(t *testing.T) {
	t.Parallel()
	if !slices.Contains(Backups(), "b84eec65/backup") {
		t.Errorf("there are only %q", Backups())
	}
	for _, name := range Backups() {
		backup, err := File(name)
		if err != nil {
			t.Fatal(err)
		}
		got := Kinds{}
		if err := got.AddBackup(backup); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		wantKinds(t, name, got, BackupKindsAt(promised[path.Dir(name)].level))
	}
}

func TestEveryRecordedClusterIsPromised(t *testing.T) {
	t.Parallel()
	for _, cluster := range Clusters() {
		if !slices.Contains(promised[path.Dir(cluster)].clusters, path.Base(cluster)) {
			t.Errorf("%s is missing in the table promised", cluster)
		}
	}
}

// TestEveryKindOfRecordIsAskedFor makes the data of the next release hold the kinds that are new in it.
func TestEveryKindOfRecordIsAskedFor(t *testing.T) {
	t.Parallel()
	key := op.AttachedKey(0, op.MediaKind, nil)
	key[len(key)-1] = '?'
	for kind := range op.KindOf(key) { // the unknown kind is the last one
		stored := kind != op.NamesKind // these go only to the feed
		if stored && !slices.Contains(append(KindsAt(op.NewestFeatures), KindsAt(op.Corrections)...), kindName(kind)) {
			t.Errorf("kind %d: name it in kindName, add it to KindsAt at its feature level, and let ./record write one", kind)
		}
	}
}

// TestReleaseAddsAtMostOneLevel covers the releases after 1.3.1, which has level 58, and the next one.
func TestReleaseAddsAtMostOneLevel(t *testing.T) {
	t.Parallel()
	isReleased := map[uint64]bool{}
	for _, release := range promised {
		isReleased[release.level] = true
	}
	for level := uint64(op.FewerReplicas); level <= op.NewestFeatures; level++ {
		if !isReleased[level] && level != op.NewestFeatures {
			t.Errorf("no release has feature level %d: use it for the new facts, instead of adding level %d", level, level+1)
		}
	}
}
