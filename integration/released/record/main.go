// Command record lets the program of a release write the test data of package released. The release must be 1.5.0 or later.
// Run it in the repository's root:
//
//	mkdir /tmp/release && git archive COMMIT | tar -x -C /tmp/release && go build -C /tmp/release ./cmd/ringraft
//	go run ./integration/released/record /tmp/release/ringraft integration/released/testdata/COMMIT shared bolt restoring witness backup export
//
// The names say what it records:
//
//	shared, bolt        a cluster with that log. With shared, groups split before a snapshot. With bolt, the meta group has a snapshot
//	restoring           a cluster in the middle of a restore
//	witness             a cluster with a witness, Redis's slots and long values, and its archive and backup
//	backup              a backup
//	export              the output of export
//
// Some records last for milliseconds, so it may need many tries. If it gives up, run it again.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/released"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
)

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: record PROGRAM DIR NAME…")
		os.Exit(2)
	}
	for _, name := range os.Args[3:] {
		record(os.Args[1], filepath.Join(os.Args[2], name))
	}
}

// check ends the program at the first error. The nodes end with it.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// record writes the files whose names begin with path.
func record(program, path string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	check(os.MkdirAll(filepath.Dir(path), 0o755))
	name := filepath.Base(path)
	c := &cluster{dir: must(os.MkdirTemp("", "record"))}
	defer c.remove()
	c.start(ctx, program, name)
	switch name {
	case "backup":
		recordBackup(ctx, c, path)
	case "export":
		c.fillValues(ctx, "export")
		check(os.WriteFile(path, c.run(ctx, "export"), 0o644))
		saveView(ctx, c, path)
	case "restoring":
		recordRestore(ctx, c, path)
	case "witness":
		recordWitness(ctx, c, path)
	default:
		recordCluster(ctx, c, path)
	}
}

// recordCluster writes everything twice: before the snapshots, and after them.
func recordCluster(ctx context.Context, c *cluster, path string) {
	bolt := filepath.Base(path) == "bolt"
	c.fill(ctx, "snapshot")
	if bolt { // the long log takes least room there
		c.snapshotMeta(ctx)
		c.fill(ctx, "again") // some records have expired meanwhile
	} else {
		c.split(ctx)
	}
	want := released.LogKindsAt(c.level)
	retry(released.SnapshotKindsAt(c.level), func(found released.Kinds) {
		c.tear(ctx, "spanning:", func() { c.snapshot(found, "n2") }, func() { c.snapshot(found, "n3") })
		c.churn(ctx, func() { c.snapshot(found, "n1") })
	})
	c.fill(ctx, "log")
	c.churn(ctx, func() {})
	must(direct.Of(c.client).Save(ctx))
	time.Sleep(3 * time.Second) // until transactions have ended, and elements are delivered
	saveView(ctx, c, path)
	status := must(direct.Of(c.client).Status(ctx))
	c.tear(ctx, released.Torn, func() {}, c.kill)
	if missing := save(c, path, status).Logs.Missing(want); len(missing) > 0 {
		panic(fmt.Sprintf("the logs lack %q", missing))
	}
}

func recordRestore(ctx context.Context, c *cluster, path string) {
	c.fillValues(ctx, "replaced")
	c.snapshotAll() // a restore is only in the log
	id := must(direct.Of(c.client).BeginRestore(ctx))
	refill := func(part string, version uint64) {
		for _, node := range released.Nodes() {
			key := []byte(released.Coming + c.tag(ctx, node) + part)
			record := op.Adopted{Key: key, Record: op.Record{Value: []byte(part), Version: version}}
			check(direct.Of(c.client).Refill(ctx, groupop.Refill{Restore: id, Adopt: groupop.Adopt{OnSlot: op.XXHash.SlotOf(key), Records: []op.Adopted{record}}}))
		}
	}
	refill("snapshot", 1)
	c.snapshotAll()
	refill("log", 2)
	saveView(ctx, c, path)
	status := must(direct.Of(c.client).Status(ctx))
	c.kill()
	save(c, path, status)
}

func recordBackup(ctx context.Context, c *cluster, path string) {
	c.fill(ctx, "backup")
	c.tear(ctx, "spanning:", func() {}, func() {})
	retry(released.BackupKindsAt(c.level), func(found released.Kinds) {
		_ = os.Remove(path) // of an earlier try
		c.churn(ctx, func() { c.run(ctx, "snapshot", "save", path) })
		check(found.AddBackup(must(os.ReadFile(path))))
	})
	saveView(ctx, c, path)
}

// retry calls try until it finds all kinds at once.
func retry(want []string, try func(found released.Kinds)) {
	for range 100 {
		found := released.Kinds{}
		if try(found); len(found.Missing(want)) == 0 {
			return
		}
		fmt.Printf("missed %q\n", found.Missing(want))
	}
	panic("some kinds were never there")
}

func saveView(ctx context.Context, c *cluster, path string) {
	lines := append(must(released.ClusterView(ctx, c.client)), must(released.View(ctx, c.client, released.Kept))...)
	check(os.WriteFile(path+".view", []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

// save writes the archive and the list of its contents. Today's code makes the list, so it must reach the digests that the release
// has reported.
func save(c *cluster, path string, status []clusterop.NodeStatus) released.Contents {
	check(os.WriteFile(path+released.ArchiveEnd, must(released.Pack(c.dir)), 0o644))
	contents := must(released.Read(c.dir))
	for _, node := range status {
		for _, r := range node.Replicas {
			if got := contents.Digests[r.Group][r.Applied]; r.Group != 0 && !node.Witness && got != r.Digest {
				panic(fmt.Sprintf("group %d has the digest %x at %d; the release had %x", r.Group, got, r.Applied, r.Digest))
			}
		}
	}
	check(os.WriteFile(path+".txt", []byte(contents.Text), 0o644))
	return contents
}
