package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/ringraft/ringraft/internal/testkit/proxy"
	"github.com/ringraft/ringraft/op"
)

// TestABackupRestoresEverything into a cluster with other groups and nodes: values of any bytes, versions, times to live,
// protection, media types and locks. Later versions and tokens are higher.
func TestABackupRestoresEverything(t *testing.T) {
	t.Parallel()
	s, file := newShell(t), filepath.Join(t.TempDir(), "b")
	var records strings.Builder
	for i := range 300 {
		fmt.Fprintf(&records, "{\"key\":\"key %d\",\"value\":\"value %d\"}\n", i, i)
	}
	if o := s.runWith(t, records.String(), "import", "-"); o.code != 0 {
		t.Fatalf("import: %+v", o)
	}
	s.put(t, "", "--ttl", "1h", "short", "x")
	s.put(t, "\x00\xff", "binary", "-")
	for range 5 {
		s.run(t, "incr", "counter")
	}
	var held struct{ Token uint64 }
	s.run(t, "reserve", "seat", "-o", "json", "--hold", "2h").parse(t, &held)
	s.run(t, "snapshot", "save", file).check(t, 0, "", "")
	s.put(t, "", "later", "x")
	s.run(t, "snapshot", "verify", file).check(t, 0, "ok\n", "")
	if o := s.run(t, "snapshot", "inspect", file); !strings.Contains(o.out, "GROUP") || o.code != 0 {
		t.Errorf("inspect: %+v", o)
	}
	s.run(t, "snapshot", "restore", file).check(t, exitCondition, "", "has records")

	other := newShellOf(t, 3)
	if o := other.run(t, "snapshot", "restore", file); o.code != 0 || !strings.HasSuffix(o.out, " records restored\n") {
		t.Fatalf("restore: %+v", o)
	}
	for _, key := range []string{"key 0", "key 299", "binary", "short", "counter"} {
		for _, verb := range []string{"get"} {
			was, is := s.run(t, verb, key, "-o", "json"), other.run(t, verb, key, "-o", "json")
			if cut := func(o outcome) string { text, _, _ := strings.Cut(o.out, `"ttl_ms"`); return text }; cut(was) != cut(is) || was.code != 0 {
				t.Errorf("%s %s: %s before, %s after", verb, key, was.out, is.out)
			}
		}
	}
	other.run(t, "get", "later").check(t, exitNotFound, "", "not found")
	other.run(t, "reserve", "seat").check(t, exitCondition, "", "seat")
	other.run(t, "reserve", "cancel", "seat", fmt.Sprint(held.Token)).check(t, 0, "", "")
	var next struct{ Token uint64 }
	other.run(t, "reserve", "seat", "-o", "json").parse(t, &next)
	if next.Token < held.Token+1<<30 {
		t.Errorf("after the restore, a lock has the token %d; before the backup it was %d", next.Token, held.Token)
	}

	was := s.run(t, "get", "later", "-o", "json")
	s.runWith(t, "no\n", "snapshot", "restore", file, "--replace").check(t, exitUsage, "", "nothing was changed")
	if again := s.run(t, "get", "later", "-o", "json"); again != was || was.code != 0 {
		t.Errorf("after a restore that was refused: %+v, before: %+v", again, was)
	}
	var status struct {
		ID string `json:"cluster_id"`
	}
	s.run(t, "cluster", "status", "-o", "json").parse(t, &status)
	for _, yes := range []struct {
		input string
		flags []string
	}{{status.ID + "\n", nil}, {"", []string{"--confirm", status.ID}}} {
		if o := s.runWith(t, yes.input, append([]string{"snapshot", "restore", file, "--replace"}, yes.flags...)...); o.code != 0 {
			t.Errorf("restore --replace %q: %+v", yes.flags, o)
		}
	}
	s.run(t, "get", "later").check(t, exitNotFound, "", "not found")
	if o := s.run(t, "get", "key 299"); o.out != "value 299" || o.code != 0 {
		t.Errorf("key 299 is %+v", o)
	}

	other.cluster.Advance(2 * time.Hour)
	other.run(t, "get", "short").check(t, exitNotFound, "", "not found")
}

// unpacked returns the parts of a backup.
func unpacked(t *testing.T, backup []byte) []byte {
	t.Helper()
	z, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	parts, err := z.DecodeAll(bytes.TrimPrefix(backup, []byte(backupMagic+backupFormat)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return parts
}

// TestDamagedBackupsAreRefused: each byte, and each place where the file is cut off.
func TestDamagedBackupsAreRefused(t *testing.T) {
	t.Parallel()
	s, file := newShell(t), filepath.Join(t.TempDir(), "b")
	s.put(t, "", "key", "value")
	s.run(t, "snapshot", "save", file).check(t, 0, "", "")
	good, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	refused := func(what string, b []byte) {
		r, err := newBackupReader(bytes.NewReader(b))
		if err == nil {
			err = r.each(nil, nil)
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
	other := newShell(t)
	newer := bytes.Replace(good, []byte(backupMagic+backupFormat), []byte(backupMagic+"2\n"), 1)
	for message, content := range map[string][]byte{"damaged or cut off": good[:len(good)-9], "newer format": newer, "not a Ringraft backup": nil} {
		bad := filepath.Join(t.TempDir(), "bad")
		if err := os.WriteFile(bad, content, 0o600); err != nil {
			t.Fatal(err)
		}
		other.run(t, "snapshot", "restore", bad).check(t, exitFailed, "", message)
	}
	other.run(t, "snapshot", "restore", t.TempDir()).check(t, exitUsage, "", "not a regular file")
	other.run(t, "snapshot", "restore", os.DevNull).check(t, exitUsage, "", "not a regular file")
	if o := other.run(t, "scan", ""); o.out != "" {
		t.Errorf("a damaged backup has left %s", o.out)
	}
	s.run(t, "snapshot", "save", filepath.Join(t.TempDir(), "no", "such")).check(t, exitUsage, "", "no such")
	s.run(t, "snapshot", "save", file, "--every", "1h").check(t, exitUsage, "", "not a directory")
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
		if file := filepath.Join(dir, name+snapshotEnd); absent(file) == want || absent(file+partEnd) == want {
			t.Errorf("%s is kept: %v, want %v", name, !want, want)
		}
	}
}

// TestABackupHasNoUnknownOutcome: it changes no record. So the command asks again, and in the end it says that nothing happened.
func TestABackupHasNoUnknownOutcome(t *testing.T) {
	t.Parallel()
	s, file := newShell(t), filepath.Join(t.TempDir(), "backup")
	var lost atomic.Int64
	s.cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() != op.CodeSave || lost.Add(-1) < 0 {
			return nil
		}
		return &proxy.Fault{Cut: true}
	})
	lost.Store(1 << 30)
	s.run(t, "snapshot", "save", file, "--timeout", "1s").check(t, exitUnavailable, "", "did not begin within 1s")
	lost.Store(10)
	if o := s.run(t, "snapshot", "save", file); o.code != exitDone {
		t.Errorf("after ten lost answers: %+v", o)
	}
}
