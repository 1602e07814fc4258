package recovery

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server"
)

func archiving(dir string) server.Config {
	return server.Config{Slots: testhash.Hash().String(), Groups: 1, Archive: dir}
}

// stop fails the test unless the archive is complete.
func (s *archivedShell) stop() {
	s.t.Helper()
	if err := s.node.Close(); err != nil {
		s.t.Fatal(err)
	}
}

// runUntilRefused runs a command that retries until its time limit. It doubles that limit until the node's reason arrives within it.
func (s *archivedShell) runUntilRefused(line, reason string) (o clitest.Outcome) {
	for limit := 200 * time.Millisecond; limit < time.Minute; limit *= 2 {
		o = s.run(line + " --timeout " + limit.String())
		refused := o.Code == console.ExitUnavailable && strings.Contains(o.Err, reason)
		if refused || o.Code == console.ExitDone {
			break
		}
	}
	return o
}

// awaitOutput repeats a command until it prints a text.
func (s *archivedShell) awaitOutput(line, want string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	for !strings.Contains(s.run(line).Out, want) {
		if !tasks.Pause(ctx, 10*time.Millisecond) {
			s.t.Fatalf("%s: got %+v, want %q", line, s.run(line), want)
		}
	}
}

func TestBeforeFlushTakesTheFlushOfItsDatabase(t *testing.T) {
	t.Parallel()
	for _, groups := range []int{1, 3} {
		s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: groups})
		s.send("mset a 1 b 2 c 3, flushdb, select 1, set page 1, flushdb, select 0, set new 4")
		s.run("undo --all --to before-flush --yes").Check(t, console.ExitFailed, "", "the last flushes were of different databases")
		s.run("undo --db 2 --to before-flush --yes").Check(t, console.ExitFailed, "", "has no flush of database 2")
		s.run("undo --db 0 --to before-flush --yes").Check(t, 0, "3 restored, 0 reverted, 1 deleted\n", "before the flush: database 0: 3 keys")
		wantOutput(t, s.run("archive status"), 0, "  database 0: 3 keys\n", "  database 1: 1 keys\n")
		wantOutput(t, s.run("archive status -o json"), 0, `"event":"flush","databases":[{"db":0,"keys":3}]`)
	}
}

func TestAnUndoOfOneDatabaseLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: 2, Databases: 300})
	s.send("select 201, set a 1, select 200, mset a 1 b 2, rpush list x, flushdb, set new 1, select 201, flushdb, set a 2")
	s.run("undo --db 202 --to before-flush --yes").Check(t, console.ExitFailed, "", "has no flush of database 202")
	s.run("undo --db 200 --into-db 300 --to before-flush --yes").Check(t, console.ExitUsage, "", "between 0 and 299")
	s.run("undo --db 200 --to before-flush --yes").Check(t, 0, "3 restored, 0 reverted, 1 deleted\n", "before the flush: database 200: 3 keys")
	wantOutput(t, s.run("archive status -o json"), 0, `"event":"flush","databases":[{"db":201,"keys":1}]`)
	s.send("flushall")
	s.run("undo --db 201 --to before-flush --yes").Check(t, 0, "1 restored, 0 reverted, 0 deleted\n", "all databases")
	s.send("select 201, move a 0, select 0")
	s.wantValues("a", "2")
}

func TestARebuiltClusterUsesTheSameLocation(t *testing.T) {
	t.Parallel()
	first := newArchivedShell(t, archiving(""))
	first.send("mset a 1 b 2, flushall, set c 3")
	first.stop()
	cfg := archiving(first.dir)
	cfg.Groups = 2
	second := newArchivedShell(t, cfg)
	wantOutput(t, second.run("snapshot restore "+first.dir), 0, "1 records restored")
	second.run("undo --all --to before-flush --missing-only --yes").Check(t, 0, "2 restored, 0 reverted, 0 deleted\n", "from the archive of cluster")
	second.send("set d 4, flushall")
	second.run("undo --all --to before-flush --yes").Check(t, 0, "4 restored, 0 reverted, 0 deleted\n", "4 keys")
	wantOutput(t, second.run("archive status"), 0, "/cluster-", "other cluster")
	second.stop()

	third := newArchivedShell(t, archiving(first.dir))
	third.run("cluster config set await-restore off").Check(t, 0, "", "")
	third.send("set written 1")
	third.stop()
	fourth := newArchivedShell(t, archiving(first.dir))
	fourth.run("snapshot restore "+first.dir).Check(t, console.ExitFailed, "", "has keys, but was not restored")
	wantOutput(t, fourth.run("snapshot restore "+first.dir+" --from-cluster "+second.node.Map().Cluster), 0, "4 records restored")
	fourth.wantValues("a b c d", "1,2,3,4")
}

func TestAnOldCopyOfTheArchiveIsNoticed(t *testing.T) {
	t.Parallel()
	s, old := newArchivedShell(t, archiving("")), filepath.Join(t.TempDir(), "copy")
	s.send("set price monday, flushall")
	s.run("undo --all --to before-flush --dry-run")
	if err := os.CopyFS(old, os.DirFS(s.dir)); err != nil {
		t.Fatal(err)
	}
	s.send("set price friday, flushall")
	s.run("undo --all --to before-flush --yes --archive "+old).Check(t, console.ExitFailed, "", "a directory that the nodes do not share")
	s.wantValues("price", "")
}

func TestTheFlagsOfTheArchiveBecomeSettings(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	public := strings.TrimSpace(clitest.Invocation{}.Run(t, "archive", "keygen", key).Out)
	cfg := archiving(filepath.Join(t.TempDir(), "archive"))
	cfg.ID, cfg.Data, cfg.Peer = "n1", t.TempDir(), "127.0.0.1:0"
	cfg.Init = []server.Member{{ID: "n1", Peer: "127.0.0.1:1"}}
	start := func(keep time.Duration, recipients ...string) *archivedShell {
		cfg.ArchiveKeep = keep
		cfg.ArchiveRecipient = recipients
		return newArchivedShell(t, cfg)
	}
	awaitKeep := func(s *archivedShell, want string) {
		s.awaitOutput("cluster config get archive-keep", want+"\n")
	}
	s := start(48*time.Hour, public)
	awaitKeep(s, "2d")
	s.run("cluster config set archive-recipient age1typo").Check(t, console.ExitUsage, "", "is not a public key")
	s.run("cluster config set archive-keep 7d").Check(t, 0, "", "")
	s.stop()

	s = start(48 * time.Hour)
	s.send("set a 1")
	s.run("archive base").Check(t, 0, "each group has a new base\n", "")
	s.run("cluster config get archive-keep").Check(t, 0, "7d\n", "")
	s.run("cluster config get archive-recipient").Check(t, 0, public+"\n", "")
	s.stop()
	clitest.Invocation{}.Run(t, "snapshot", "verify", s.dir).Check(t, console.ExitFailed, "", "is encrypted")
	wantOutput(t, clitest.Invocation{}.Run(t, "archive", "verify", "--archive", s.dir, "--identity", key), 0, "\nok\n")

	awaitKeep(start(72*time.Hour), "3d")
}

func TestAClusterCanWaitForItsRestore(t *testing.T) {
	t.Parallel()
	first := newArchivedShell(t, archiving(""))
	first.send("set a 1")
	first.stop()
	for _, command := range []string{"snapshot restore " + first.dir, "cluster config set await-restore off"} {
		node, err := server.New(server.Config{Slots: testhash.Hash().String(), Redis: "127.0.0.1:0", AwaitRestore: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = node.Close() })
		s := newShellOf(t, node, first.dir)
		s.awaitOutput("cluster health", "unavailable: the cluster waits for a restore")
		if _, err := redis.String(s.redis.Do("set", "early", 1)); err == nil || !strings.HasPrefix(err.Error(), "LOADING") {
			t.Errorf("a write before the restore: got %v, want LOADING", err)
		}
		s.runUntilRefused("set early 1", "waits for a restore").Check(t, console.ExitUnavailable, "", "waits for a restore")
		if o := s.run(command); o.Code != 0 {
			t.Fatalf("%s: %+v", command, o)
		}
		if err := node.Ready(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.send("set b 2")
		s.wantValues("early b", ",2")
	}
}

func TestAWaitingClusterServesOnlyWithItsUsers(t *testing.T) {
	t.Parallel()
	first := newArchivedShell(t, archiving(""))
	first.send("set a 1, config set requirepass a-long-password")
	first.stop()
	node, err := server.New(server.Config{Slots: testhash.Hash().String(), Redis: "127.0.0.1:0", AwaitRestore: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	s := newShellOf(t, node, first.dir)
	s.awaitOutput("cluster health", "waits for a restore")
	wantOutput(t, s.run("snapshot restore "+first.dir), 0, `users restored: "default"`)
	if err := node.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	s = newShellOf(t, node, first.dir)
	if _, err := s.redis.Do("get", "a"); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
		t.Errorf("without the password: got %v, want NOAUTH", err)
	}
	s.send("auth a-long-password")
	s.wantValues("a", "1")
}
