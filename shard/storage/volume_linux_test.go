package storage

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/internal/sys/pagecache"
)

// abandon stores one entry with a sync, and one without. After the event, it frees the files, and leaves the mark as a killed process does.
func abandon(t *testing.T, path string, event func()) {
	t.Helper()
	d, err := Open(path, testConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	r, err := d.OpenReplica(1, 1)
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(r.Logs.StoreLog(entry(1, 1, 100)), d.SetDurability(InSystem), r.Logs.StoreLog(entry(2, 1, 100)))
	if err != nil {
		t.Fatal(err)
	}
	event()
	d.durability = OnDisk
}

// The machine runs on, so its boot id stays.
func TestEntriesThatADetachedVolumeHasLostAreNoticed(t *testing.T) {
	disk := newPowerDisk(t)
	if pagecache.Of(disk.dir).FileSystem == "" {
		t.Skip("needs /sys")
	}
	data := filepath.Join(disk.dir, "data")
	abandon(t, data, func() { disk.cut(t) })
	disk.restore(t)
	d := openDir(t, data)
	if reason, _ := d.Quarantined(1); reason != Outdated {
		last, _ := openReplica(t, d).Logs.LastIndex()
		t.Errorf("the replica may vote with %d of 2 entries", last)
	}
}

// A new container gets a new mount point of a volume that has stayed mounted.
func TestAKilledContainerKeepsItsReplicas(t *testing.T) {
	for _, kind := range []string{"ext4", "xfs", "btrfs"} {
		t.Run(kind, func(t *testing.T) {
			disk := newDisk(t, kind, 320<<20, "loop")
			abandon(t, filepath.Join(disk.dir, "data"), func() {})
			bound := t.TempDir()
			if err := syscall.Mount(disk.dir, bound, "", syscall.MS_BIND, ""); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { powerDisk{dir: bound}.unmount(t) })
			if reason, out := openDir(t, filepath.Join(bound, "data")).Quarantined(1); out {
				t.Errorf("the replica is in quarantine: %s", reason)
			}
			if _, err := os.Stat("/sys/fs/" + kind); err == nil && pagecache.Of(bound).FileSystem == "" {
				t.Error("a new mount of this file system would not be noticed")
			}
		})
	}
}
