package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

const (
	// boltTimeout bounds the wait for bolt's own lock, which nobody should hold.
	boltTimeout = 5 * time.Second
	// boltSyncs is the number of syncs in a commit: one for the pages, and one for the header.
	boltSyncs = 2

	// The bucket is that of raft-boltdb, with which earlier releases open the file. The keys are Raft's.
	stableBucket = "conf"
	keyTerm      = "CurrentTerm"
	keyVoteTerm  = "LastVoteTerm"
	keyCandidate = "LastVoteCand"
)

// stableStore is Raft's store for term and vote. It can also write both at once.
type stableStore interface {
	raft.StableStore
	saveVote(term uint64, candidate []byte) error
}

// boltStable is a stableStore in a file. The few values fit into one page, and bolt writes it in turn at places that the file has had
// since its birth. So a replica can vote on a full disk, unless its file system copies on write, as Btrfs and ZFS do.
type boltStable struct{ db *bbolt.DB }

// openStable creates the file if it is not there.
func openStable(path string) (boltStable, error) {
	db, err := bbolt.Open(path, fileMode, &bbolt.Options{Timeout: boltTimeout, NoFreelistSync: true})
	if err != nil {
		return boltStable{}, err
	}
	s := boltStable{db}
	if err := s.put(nil); err != nil {
		return boltStable{}, errors.Join(err, db.Close())
	}
	return s, nil
}

func (s boltStable) Close() error { return s.db.Close() }

// put writes values in one commit.
func (s boltStable) put(values map[string][]byte) error {
	return s.db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists([]byte(stableBucket))
		if err != nil {
			return err
		}
		for key, value := range values {
			if err := bucket.Put([]byte(key), value); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s boltStable) saveVote(term uint64, candidate []byte) error {
	encoded := binary.BigEndian.AppendUint64(nil, term)
	return s.put(map[string][]byte{keyTerm: encoded, keyVoteTerm: encoded, keyCandidate: candidate})
}

func (s boltStable) Set(key, value []byte) error { return s.put(map[string][]byte{string(key): value}) }

func (s boltStable) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

func (s boltStable) Get(key []byte) (value []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		value = bytes.Clone(tx.Bucket([]byte(stableBucket)).Get(key))
		if value == nil {
			return raftboltdb.ErrKeyNotFound
		}
		return nil
	})
	return value, err
}

func (s boltStable) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, damaged(s.db.Path(), fmt.Errorf("%s has %d bytes", key, len(value)))
	}
	return binary.BigEndian.Uint64(value), nil
}

// memoryStable is a stableStore in memory.
type memoryStable struct{ *raft.InmemStore }

func (s memoryStable) saveVote(term uint64, candidate []byte) error {
	return errors.Join(s.SetUint64([]byte(keyTerm), term), s.SetUint64([]byte(keyVoteTerm), term), s.Set([]byte(keyCandidate), candidate))
}
