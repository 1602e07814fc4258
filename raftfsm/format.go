package raftfsm

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm/internal/frame"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// A snapshot is the magic, the op.Hash (2 bytes), the format (2) and frames: the header, one block per
// slot that was ever written, by ascending slot, one per session, by ascending id, one
// per transaction's record, by ascending key, and the trailer. If the group was ever
// divided, its ownership follows the header. Package frame describes a frame.

const (
	magic  = "RRSN"
	format = 5
	// formatOwned has an ownership.
	formatOwned = 6
	// formatComing has an ownership. Behind the trailer come the records that a restore is bringing: a comingHead, and a whole
	// snapshot.
	formatComing = 7
	// formatRules has an ownership, then a rulesHead, and a frame with the op.GroupRules.
	formatRules = 8
	// formatBefore has neither sticky records nor owners of sessions. It is read, too.
	formatBefore = 4

	// hashShift puts the hash above the format. Programs that know only op.XXHash take any other for a format that they refuse.
	hashShift = 16

	preambleSize = len(magic) + 4
)

// header is what a state has beside its slots and sessions, and what to expect of these.
type header struct {
	MaxBytes     int64  // and other settings, see [op.GroupSettings.Packed]
	Epoch        uint64 // of the settings
	Time         int64
	Applied      uint64
	Stamp        uint64
	Opened       uint64 // sessions so far
	Slots        uint64 // blocks that follow
	Records      uint64
	Bytes        int64  // logical, of all records
	Sessions     uint64 // session blocks that follow the slots'
	SessionBytes int64  // logical, of all sessions
	Txns         uint64 // transactions' blocks that follow the sessions'
	TxnBytes     int64  // logical, of all these
}

// check refuses what no state machine of this format writes.
func (h header) check() error {
	if _, err := op.UnpackSettings(h.MaxBytes, h.Epoch); err != nil {
		return err
	}
	switch {
	case h.Time < 0 || h.Time > maxTime:
		return fmt.Errorf("a time of %d", h.Time)
	case h.Bytes < 0 || h.SessionBytes < 0 || h.TxnBytes < 0:
		return fmt.Errorf("%d bytes of records, %d of sessions, %d of transactions", h.Bytes, h.SessionBytes, h.TxnBytes)
	case h.Txns > txns.MaxBlocks:
		return fmt.Errorf("%d blocks of transactions are over the limit, %d", h.Txns, txns.MaxBlocks)
	case h.Sessions > op.MaxSessions:
		return fmt.Errorf("%d sessions are over the limit, %d", h.Sessions, op.MaxSessions)
	}
	return nil
}

func (h header) contents() string {
	return fmt.Sprintf("%d slots, %d records of %d bytes, %d sessions of %d, %d transactions of %d",
		h.Slots, h.Records, h.Bytes, h.Sessions, h.SessionBytes, h.Txns, h.TxnBytes)
}

// settings returns those of a header that check has passed.
func (h header) settings() op.GroupSettings {
	s, _ := op.UnpackSettings(h.MaxBytes, h.Epoch)
	return s
}

// rulesHead is in front of the rules.
type rulesHead struct {
	Unclassified lru.Stamps
	Coming       bool // records of a restore follow, as in formatComing
}

// maxRules is more than the bytes of all encoded rules.
const maxRules = 1 << 20

// trailer is what a reader compares with its own count.
type trailer struct {
	Records  uint64
	Digest   uint64 // of the state
	Checksum uint64 // xxhash64 of all bytes before the trailer's frame
}

func writePreamble(w *frame.Writer, format uint32) error {
	return w.Raw(binary.BigEndian.AppendUint32([]byte(magic), format))
}

// snapshotReader reads frames, and knows what the preamble has said.
type snapshotReader struct {
	*frame.Reader
	format uint32
	hash   op.Hash
}

func newSnapshotReader(r io.Reader) *snapshotReader {
	return &snapshotReader{Reader: frame.NewReader(r)}
}

func (r *snapshotReader) preamble() error {
	b, err := r.Raw(uint64(preambleSize))
	switch {
	case err != nil:
		return err
	case string(b[:len(magic)]) != magic:
		return fmt.Errorf("it starts with %q where a snapshot has %q", b[:len(magic)], magic)
	}
	r.format = binary.BigEndian.Uint32(b[len(magic):])
	if r.format>>hashShift == uint32(op.RedisHash) {
		r.hash = op.RedisHash
		r.format &= 1<<hashShift - 1
	}
	if r.format < formatBefore || r.format > formatRules {
		return fmt.Errorf("it has format %d; this program reads formats %d to %d", r.format, formatBefore, formatRules)
	}
	return nil
}
