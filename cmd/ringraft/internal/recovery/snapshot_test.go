package recovery

import (
	"bytes"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/released"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

// TestABackupRestoresEverything into a cluster with other groups and nodes: values of any bytes, versions, times to live,
// protection, media types and locks. Later versions and tokens are higher.
func TestABackupRestoresEverything(t *testing.T) {
	t.Parallel()
	s, file := clitest.NewShell(t), filepath.Join(t.TempDir(), "b")
	var records strings.Builder
	for i := range 300 {
		fmt.Fprintf(&records, "{\"key\":\"key %d\",\"value\":\"value %d\"}\n", i, i)
	}
	if o := s.RunWith(t, records.String(), "import", "-"); o.Code != 0 {
		t.Fatalf("import: %+v", o)
	}
	s.Put(t, "", "--ttl", "1h", "short", "x")
	s.Put(t, "\x00\xff", "binary", "-")
	for range 5 {
		s.Run(t, "incr", "counter")
	}
	var held struct{ Token uint64 }
	s.Run(t, "reserve", "seat", "-o", "json", "--hold", "2h").Parse(t, &held)
	s.Run(t, "snapshot", "save", file).Check(t, 0, "", "")
	s.Put(t, "", "later", "x")
	s.Run(t, "snapshot", "verify", file).Check(t, 0, "ok\n", "")
	if o := s.Run(t, "snapshot", "inspect", file); !strings.Contains(o.Out, "GROUP") || o.Code != 0 {
		t.Errorf("inspect: %+v", o)
	}
	s.Run(t, "snapshot", "restore", file).Check(t, console.ExitCondition, "", "has records")

	other := clitest.NewShellOf(t, 3)
	if o := other.Run(t, "snapshot", "restore", file); o.Code != 0 || !strings.HasSuffix(o.Out, " records restored\n") {
		t.Fatalf("restore: %+v", o)
	}
	for _, key := range []string{"key 0", "key 299", "binary", "short", "counter"} {
		for _, verb := range []string{"get"} {
			was, is := s.Run(t, verb, key, "-o", "json"), other.Run(t, verb, key, "-o", "json")
			if cut := func(o clitest.Outcome) string { text, _, _ := strings.Cut(o.Out, `"ttl_ms"`); return text }; cut(was) != cut(is) || was.Code != 0 {
				t.Errorf("%s %s: %s before, %s after", verb, key, was.Out, is.Out)
			}
		}
	}
	other.Run(t, "get", "later").Check(t, console.ExitNotFound, "", "not found")
	other.Run(t, "reserve", "seat").Check(t, console.ExitCondition, "", "seat")
	other.Run(t, "reserve", "cancel", "seat", fmt.Sprint(held.Token)).Check(t, 0, "", "")
	var next struct{ Token uint64 }
	other.Run(t, "reserve", "seat", "-o", "json").Parse(t, &next)
	if next.Token < held.Token+1<<30 {
		t.Errorf("after the restore, a lock has the token %d; before the backup it was %d", next.Token, held.Token)
	}

	was := s.Run(t, "get", "later", "-o", "json")
	s.RunWith(t, "no\n", "snapshot", "restore", file, "--replace").Check(t, console.ExitUsage, "", "nothing was changed")
	if again := s.Run(t, "get", "later", "-o", "json"); again != was || was.Code != 0 {
		t.Errorf("after a restore that was refused: %+v, before: %+v", again, was)
	}
	var status struct {
		ID string `json:"cluster_id"`
	}
	s.Run(t, "cluster", "status", "-o", "json").Parse(t, &status)
	for _, yes := range []struct {
		input string
		flags []string
	}{{status.ID + "\n", nil}, {"", []string{"--confirm", status.ID}}} {
		if o := s.RunWith(t, yes.input, append([]string{"snapshot", "restore", file, "--replace"}, yes.flags...)...); o.Code != 0 {
			t.Errorf("restore --replace %q: %+v", yes.flags, o)
		}
	}
	s.Run(t, "get", "later").Check(t, console.ExitNotFound, "", "not found")
	if o := s.Run(t, "get", "key 299"); o.Out != "value 299" || o.Code != 0 {
		t.Errorf("key 299 is %+v", o)
	}

	other.Cluster.Advance(2 * time.Hour)
	other.Run(t, "get", "short").Check(t, console.ExitNotFound, "", "not found")
}

// unpacked returns the parts of a backup.
func unpacked(t *testing.T, content []byte) []byte {
	t.Helper()
	z, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	parts, err := z.DecodeAll(content[len(backup.Magic+backup.Format):], nil)
	if err != nil {
		t.Fatal(err)
	}
	return parts
}

// TestDamagedBackupsAreRefused: each byte, and each place where the file is cut off.
func TestDamagedBackupsAreRefused(t *testing.T) {
	t.Parallel()
	s, file := clitest.NewShell(t), filepath.Join(t.TempDir(), "b")
	s.Put(t, "", "key", "value")
	s.Run(t, "snapshot", "save", file).Check(t, 0, "", "")
	good, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	refused := func(what string, b []byte) {
		r, err := backup.NewReader(bytes.NewReader(b))
		if err == nil {
			err = r.Each(nil, nil)
		}
		switch {
		case err != nil:
		case bytes.Equal(unpacked(t, b), unpacked(t, good)): // zstd has several ways to write the same bytes
			t.Logf("%s: the contents are the same", what)
		default:
			t.Errorf("%s: nothing was noticed", what)
		}
	}
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 0x55
		refused(fmt.Sprintf("byte %d of %d is damaged", i, len(good)), bad)
		refused(fmt.Sprintf("%d of %d bytes", i, len(good)), good[:i])
	}
	other := clitest.NewShell(t)
	newer := bytes.Replace(good, good[:len(backup.Magic+backup.Format)], []byte(backup.Magic+"3\n"), 1)
	for message, content := range map[string][]byte{"damaged or cut off": good[:len(good)-9], "newer format": newer, "not a Ringraft backup": nil} {
		bad := filepath.Join(t.TempDir(), "bad")
		if err := os.WriteFile(bad, content, 0o600); err != nil {
			t.Fatal(err)
		}
		other.Run(t, "snapshot", "restore", bad).Check(t, console.ExitFailed, "", message)
	}
	other.Run(t, "snapshot", "restore", t.TempDir()).Check(t, console.ExitUsage, "", "not a regular file")
	other.Run(t, "snapshot", "restore", os.DevNull).Check(t, console.ExitUsage, "", "not a regular file")
	if o := other.Run(t, "scan", ""); o.Out != "" {
		t.Errorf("a damaged backup has left %s", o.Out)
	}
	s.Run(t, "snapshot", "save", filepath.Join(t.TempDir(), "no", "such")).Check(t, console.ExitUsage, "", "no such")
	s.Run(t, "snapshot", "save", file, "--every", "1h").Check(t, console.ExitUsage, "", "not a directory")
}

// TestOnlyTheNewestBackupsAreKept: backups that a person has named neither count nor are deleted.
func TestOnlyTheNewestBackupsAreKept(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	kept := map[string]bool{"1": true, "20270101T000000Z": false, "20270102T000000Z": true, "20270103T000000Z": true, "monday": true}
	for name := range kept {
		for _, end := range []string{snapshotEnd, snapshotEnd + partEnd} {
			if err := os.WriteFile(filepath.Join(dir, name+end), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := prune(dir, 2); err != nil {
		t.Fatal(err)
	}
	for name, want := range kept {
		if file := filepath.Join(dir, name+snapshotEnd); fileExists(file) != want || fileExists(file+partEnd) != want {
			t.Errorf("%s is kept: %v, want %v", name, !want, want)
		}
	}
}

// TestABackupHasNoUnknownOutcome: it changes no record. So the command asks again, and in the end it says that nothing happened.
func TestABackupHasNoUnknownOutcome(t *testing.T) {
	t.Parallel()
	s, file := clitest.NewShell(t), filepath.Join(t.TempDir(), "backup")
	var lost atomic.Int64
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() != op.CodeSave || lost.Add(-1) < 0 {
			return nil
		}
		return &proxy.Fault{Cut: true}
	})
	lost.Store(1 << 30)
	s.Run(t, "snapshot", "save", file, "--timeout", "1s").Check(t, console.ExitUnavailable, "", "did not begin within 1s")
	lost.Store(10)
	if o := s.Run(t, "snapshot", "save", file); o.Code != console.ExitDone {
		t.Errorf("after ten lost answers: %+v", o)
	}
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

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
			content, err := released.File(name)
			must(err)
			file := filepath.Join(t.TempDir(), "backup")
			must(os.WriteFile(file, content, 0o600))
			cfg := server.LocalConfig{Slots: testhash.Hash().String()}
			var user, secret string
			commands := []string{"import"}
			if path.Base(name) == "backup" {
				saved, err := backup.NewReader(bytes.NewReader(content))
				must(err)
				began := time.Now()
				cfg.Clock = func() int64 { return saved.Time + time.Since(began).Milliseconds() } // nothing has expired, whatever the date is
				commands = []string{"snapshot verify", "snapshot restore"}
				if testhash.Hash() != op.XXHash {
					commands[1] += " --convert --discard-events --discard-idempotency-keys"
				}
				if saved.Config != nil { // it brings its users
					user = released.Admin
					secret = released.Secret
				}
			}
			endpoints := server.NewLocal(t, cfg).Endpoints()
			for _, command := range commands {
				env := map[string]string{"RINGRAFT_ENDPOINTS": endpoints[0], "RINGRAFT_TIMEOUT": "2m"}
				if o := (clitest.Invocation{Env: env}).Run(t, append(strings.Fields(command), file)...); o.Code != console.ExitDone {
					t.Fatalf("%s: exit code %d: %s", command, o.Code, o.Err)
				}
			}
			c, err := client.New(t.Context(), client.Config{Endpoints: endpoints, User: user, Secret: secret, DialTimeout: time.Minute, RequestTimeout: 2 * time.Minute})
			must(err)
			defer c.Close()
			want, _, err := released.RecordedViews(name)
			must(err)
			if testhash.Hash() != op.XXHash {
				want = slices.DeleteFunc(want, func(line string) bool { return strings.HasPrefix(line, "outbox ") })
			}
			got, err := released.View(t.Context(), c, released.Kept)
			if must(err); len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("clients miss:\n%s\nand see:\n%s", strings.Join(released.Without(want, got), "\n"), strings.Join(released.Without(got, want), "\n"))
			}
		})
	}
}
