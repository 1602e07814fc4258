package snapfile

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/frame"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

const (
	magic = "RRSN"
	// FormatPlain has only the parts that all formats have.
	FormatPlain = 5
	// FormatOwned has an ownership.
	FormatOwned = 6
	// FormatStaged has an ownership. Behind the trailer come the records that a restore is bringing: its id and count, and a whole
	// snapshot.
	FormatStaged = 7
	// FormatRules has an ownership, then a RulesHead, and a frame with the op.GroupRules.
	FormatRules = 8
	// FormatOldest has neither sticky records nor owners of sessions. It is read, too.
	FormatOldest = 4

	// hashShift puts the hash above the format. Programs that know only op.XXHash take any other for a format that they refuse.
	hashShift = 16

	preambleSize = len(magic) + 4
)

// Header is what a state has beside its slots and sessions, and what to expect of these.
type Header struct {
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

// Check refuses what no state machine of this format writes.
func (h Header) Check() error {
	if _, err := op.UnpackSettings(h.MaxBytes, h.Epoch); err != nil {
		return err
	}
	switch {
	case h.Time < 0 || h.Time > MaxTime:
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

func (h Header) contents() string {
	return fmt.Sprintf("%d slots, %d records of %d bytes, %d sessions of %d, %d transactions of %d",
		h.Slots, h.Records, h.Bytes, h.Sessions, h.SessionBytes, h.Txns, h.TxnBytes)
}

// Settings returns those of a header that Check has passed.
func (h Header) Settings() op.GroupSettings {
	s, _ := op.UnpackSettings(h.MaxBytes, h.Epoch)
	return s
}

// RulesHead is in front of the rules.
type RulesHead struct {
	Unclassified lru.Stamps
	Staged       bool // records of a restore follow, as in FormatStaged
}

// MaxRules is more than the bytes of all encoded rules.
const MaxRules = 1 << 20

// Trailer is what a reader compares with its own count.
type Trailer struct {
	Records  uint64
	Digest   uint64 // of the state
	Checksum uint64 // xxhash64 of all bytes before the trailer's frame
}

// WritePreamble begins a snapshot.
func WritePreamble(w *frame.Writer, hash op.Hash, format uint32) error {
	return w.Raw(binary.BigEndian.AppendUint32([]byte(magic), uint32(hash)<<hashShift|format))
}

// MaxTime is the latest group time: no time to live that starts by then leaves 64 bits.
const MaxTime = math.MaxInt64 - op.MaxTTL
