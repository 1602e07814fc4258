package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"runtime/debug"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// minBoltBytes is the size of an empty database with the smallest pages.
const minBoltBytes = 4 * 4096

// boltReader is a database that is open only for reading.
type boltReader struct {
	*bbolt.DB
	file *os.File
}

func readBolt(path string) (r boltReader, err error) {
	open := func(name string, flag int, mode fs.FileMode) (_ *os.File, err error) {
		r.file, err = os.OpenFile(name, flag, mode)
		return r.file, err
	}
	r.DB, err = bbolt.Open(path, fileMode, &bbolt.Options{ReadOnly: true, Timeout: boltTimeout, OpenFile: open})
	return r, err
}

// readCheckedBolt is readBolt after checkBolt.
func readCheckedBolt(path string) (_ *bbolt.DB, close func(), _ error) {
	if err := checkBolt(path); err != nil {
		return nil, nil, err
	}
	db, err := readBolt(path)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return db.DB, db.close, nil
}

// close releases the lock first. Bolt leaves that to the closing of the descriptor, of which a process that is just being started has a copy.
func (r boltReader) close() {
	_ = unix.Flock(int(r.file.Fd()), unix.LOCK_UN) // otherwise it ends with the last descriptor
	_ = r.Close()                                  // nothing was written
}

// checkBolt returns ErrDamaged for a bolt database that cannot be read. Bolt itself panics at
// some damage when it opens a database for writing, in a goroutine of its own, and reads memory
// that is not there if the file has become shorter: either would end the process without a word
// about the file.
func checkBolt(path string) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = damaged(path, fmt.Errorf("bolt cannot read it: %v", p))
		}
	}()
	if stat, err := os.Stat(path); err == nil && stat.Size() < minBoltBytes {
		return damaged(path, fmt.Errorf("its end is missing; it has %d bytes", stat.Size()))
	}
	db, err := readBolt(path)
	if errors.Is(err, fs.ErrNotExist) {
		return asDamage(err) // it names the file
	}
	if err != nil {
		return asDamage(fmt.Errorf("%s: %w", path, err))
	}
	defer db.close()
	if err := checkBoltHeaders(path, db.Info().PageSize); err != nil {
		return err
	}
	return db.View(func(tx *bbolt.Tx) error {
		if stat, err := os.Stat(path); err != nil || stat.Size() < tx.Size() {
			return damaged(path, errors.Join(err, fmt.Errorf("its end is missing; it had %d bytes", tx.Size())))
		}
		return tx.ForEach(func(_ []byte, b *bbolt.Bucket) error { return checkOrder(path, b) })
	})
}

// checkOrder wants the keys of a bucket to ascend, as bolt does.
func checkOrder(path string, b *bbolt.Bucket) error {
	var before []byte
	return b.ForEach(func(key, _ []byte) error {
		if before != nil && bytes.Compare(before, key) >= 0 {
			return damaged(path, fmt.Errorf("key %x follows %x", key, before))
		}
		before = key
		return nil
	})
}

// checkBoltHeaders verifies both meta pages. If the newer one is damaged, bolt uses the other, and so forgets a vote or an entry. A header
// lies within one sector, so a crash does not tear it.
func checkBoltHeaders(path string, pageSize int) error {
	const offset, length = 16, 56 // of a header in its page; its checksum follows
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	header := make([]byte, length+checksumBytes)
	for page := range 2 {
		if _, err := f.ReadAt(header, int64(page*pageSize+offset)); err != nil {
			return damaged(path, err)
		}
		sum := fnv.New64a()
		_, _ = sum.Write(header[:length]) // never fails
		if sum.Sum64() != binary.NativeEndian.Uint64(header[length:]) {
			return damaged(path, fmt.Errorf("page %d has a wrong checksum", page))
		}
	}
	return nil
}
