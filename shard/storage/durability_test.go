package storage

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestOutdatedReplicasGoIntoQuarantine: if a start finds that entries may be missing, the node's replicas do not come back into
// service, save that of the meta group.
func TestOutdatedReplicasGoIntoQuarantine(t *testing.T) {
	t.Parallel()
	const killed, powerCut, stopped = "killed", "power cut", "stopped"
	for _, test := range []struct {
		durability Durability
		end        string
		outdated   bool
	}{
		{OnDisk, killed, false}, {OnDisk, powerCut, false},
		{InSystem, stopped, false}, {InSystem, killed, false}, {InSystem, powerCut, true},
		{inMemory, stopped, false}, {inMemory, killed, true}, {inMemory, powerCut, true},
	} {
		path, copied := t.TempDir(), t.TempDir()
		d, err := Open(path, testConfig())
		if err != nil {
			t.Fatal(err)
		}
		for group := range uint64(3) {
			r, err := d.OpenReplica(group, 1)
			if err != nil {
				t.Fatal(err)
			}
			if err := d.SetDurability(test.durability); err != nil {
				t.Fatal(err)
			}
			store(t, r.Logs, entry(1, 1, 100))
		}
		if test.end == stopped {
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.CopyFS(copied, os.DirFS(path)); err != nil {
			t.Fatal(err)
		}
		mark := filepath.Join(copied, unsyncedFile)
		if _, err := os.Stat(mark); err == nil && test.end == powerCut && test.durability == InSystem {
			write(t, mark, "another start")
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		for range 2 { // it stays in quarantine after the next start
			d, err = Open(copied, testConfig())
			if err != nil {
				t.Fatal(err)
			}
			for group := range uint64(3) {
				reason, out := d.Quarantined(group)
				if out != (test.outdated && group != 0) || out && reason != Outdated {
					t.Errorf("durability %d, %s: group %d: quarantined %t, %q", test.durability, test.end, group, out, reason)
				}
			}
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// TestAFailedStartRemembersThatEntriesAreLost: the first start after a power cut cannot write the quarantine, as on a full disk.
func TestAFailedStartRemembersThatEntriesAreLost(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	d := openDir(t, path)
	store(t, openReplica(t, d).Logs, entry(1, 1, 100))
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(path, unsyncedFile), "another start")
	obstacle := d.quarantineFile(1) + tmpEnd
	d, err := OpenUnread(path, testConfig())
	if err = errors.Join(err, os.Mkdir(obstacle, 0o700)); err != nil {
		t.Fatal(err)
	}
	if d.ReadLogs(t.Context()) == nil {
		t.Fatal("the start did not fail")
	}
	if err := errors.Join(d.Close(), os.RemoveAll(obstacle)); err != nil {
		t.Fatal(err)
	}
	if reason, _ := openDir(t, path).Quarantined(1); reason != Outdated {
		t.Errorf("the replica may vote again; quarantine: %q", reason)
	}
}

// TestAHigherDurabilityDoesNotHideLostEntries from the next start.
func TestAHigherDurabilityDoesNotHideLostEntries(t *testing.T) {
	t.Parallel()
	d := openDir(t, t.TempDir())
	if err := errors.Join(d.SetDurability(inMemory), d.logs.Close()); err != nil { // as after a loss, the log refuses writes
		t.Fatal(err)
	}
	d.noteLoss()
	err := d.SetDurability(InSystem)
	if lost, _ := d.entriesLost(); !lost || err == nil {
		t.Errorf("entries count as lost: %t, err = %v; want true, and an error", lost, err)
	}
}

func TestASecondCloseLeavesTheNextOwnerAlone(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	first := openDir(t, path)
	if err := errors.Join(first.SetDurability(inMemory), first.Close()); err != nil {
		t.Fatal(err)
	}
	next := openDir(t, path)
	if err := errors.Join(next.SetDurability(inMemory), first.Close()); err != nil {
		t.Fatal(err)
	}
	if lost, err := next.entriesLost(); !lost {
		t.Errorf("a start after a crash would not know that entries are lost; err = %v", err)
	}
}
