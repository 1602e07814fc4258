package storage

import (
	"errors"
	"path/filepath"
	"testing"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

func TestEarlierReleasesReadAVote(t *testing.T) {
	path := filepath.Join(t.TempDir(), stableFile)
	stable, err := openStable(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(stable.saveVote(7, []byte("n2/1/1")), stable.Close()); err != nil {
		t.Fatal(err)
	}
	old, err := raftboltdb.NewBoltStore(path)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	term, _ := old.GetUint64([]byte("CurrentTerm"))
	voteTerm, _ := old.GetUint64([]byte("LastVoteTerm"))
	candidate, _ := old.Get([]byte("LastVoteCand"))
	if term != 7 || voteTerm != 7 || string(candidate) != "n2/1/1" {
		t.Errorf("term %d, and a vote for %q in term %d", term, candidate, voteTerm)
	}
}
