package storage

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/bbolt"
)

func TestAChildProcessKeepsNoLockOfABoltThatWasRead(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "db")
	openForWriting := func() {
		db, err := bbolt.Open(path, fileMode, &bbolt.Options{Timeout: time.Nanosecond})
		if err != nil {
			t.Fatalf("opening for writing: %v", err)
		}
		db.Close()
	}
	openForWriting()

	db, err := readBolt(path)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := syscall.Dup(int(db.file.Fd())) // as between fork and exec
	if err != nil {
		t.Fatal(err)
	}
	defer os.NewFile(uintptr(inherited), path).Close()
	db.close()
	openForWriting()
}
