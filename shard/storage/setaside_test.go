package storage

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestDamagedFilesStayOnlyIfThereIsRoom(t *testing.T) {
	for minFree, stay := range map[int64]bool{1: true, 1 << 60: false} {
		path := t.TempDir()
		if err := os.WriteFile(filepath.Join(path, identityFile), []byte("{"), fileMode); err != nil {
			t.Fatal(err)
		}
		d, err := OpenUnread(path, Config{Node: "n1", MinFree: minFree})
		if err != nil {
			t.Fatal(err)
		}
		members := map[string]string{"n1": d.Identity().Incarnation}
		if err := d.Form("new", members); !errors.Is(err, ErrDamaged) {
			t.Errorf("forming a cluster: %v, want %v", err, ErrDamaged)
		}
		if err := errors.Join(d.Join("old", members, 7), d.Close()); err != nil {
			t.Fatal(err)
		}
		if got := !absent(filepath.Join(path, damagedDir, "node", identityFile)); got != stay {
			t.Errorf("with MinFree %d, the files stay: %v, want %v", minFree, got, stay)
		}
	}
}
