package snapshot

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/frame"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

var errAbandoned = errors.New("the state was replaced meanwhile")

var errGaveUp = errors.New("too many records have changed at once, so it begins again")

// Persist writes the snapshot and closes the sink. It cancels the sink and fails if
// writing does, or if the blocks written don't add up to the digest that the state had.
func (s *Snapshot) Persist(sink raft.SnapshotSink) error {
	out := &watchedWriter{to: sink}
	err := s.write(out)
	switch {
	case s.abandoned.Load():
		err = errAbandoned
	case s.gaveUp.Load():
		err = errGaveUp
	case err != nil && !out.failed:
		s.all.onCorrupt(err)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("snapshot at index %d: %w", s.header.Applied, err), sink.Cancel())
	}
	err = sink.Close()
	if err == nil && s.ofRaft {
		s.all.noteSaved(s.header)
	}
	return err
}

// watchedWriter tells the errors of a sink from those of the state.
type watchedWriter struct {
	to     io.Writer
	failed bool
}

func (w *watchedWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	w.failed = w.failed || err != nil || n < len(b)
	return n, err
}

// write counts again what it writes: a snapshot that does not add up is none.
func (s *Snapshot) write(sink io.Writer) error {
	w := frame.NewWriter(sink)
	count := snapfile.Tally{Hash: s.records.Hash()}
	if err := s.writeHead(w, &count); err != nil {
		return err
	}
	var encoded []byte // kept for its memory
	for slot, version := range s.versions {
		if version == 0 {
			continue
		}
		if s.gaveUp.Load() {
			return errGaveUp
		}
		var err error
		if encoded, err = s.writeBlock(w, &count, reuse.Empty(encoded), uint16(slot)); err != nil {
			return err
		}
	}
	for i := range s.sessions {
		encoded = s.sessions[i].AppendTo(reuse.Empty(encoded))
		_, err := count.AddSession(encoded)
		err = errors.Join(err, w.Frame(encoded))
		if err != nil {
			return err
		}
	}
	txns.Sort(s.txns) // not before, since Apply waits for newSnapshot
	for _, r := range s.txns {
		block := r.Encoded()
		_, err := count.AddTxn(block)
		err = errors.Join(err, w.Frame(block))
		if err != nil {
			return err
		}
	}
	if err := s.header.Verify(count, s.digest); err != nil {
		return err
	}
	if err := w.Fields(snapfile.Trailer{Records: count.Records, Digest: s.digest, Checksum: w.Checksum()}); err != nil || s.staged == nil {
		return errors.Join(err, w.Flush())
	}
	if err := errors.Join(w.Fields(s.stagedHead), w.Flush()); err != nil {
		return err
	}
	return s.staged.write(sink)
}

func (s *Snapshot) writeHead(w *frame.Writer, count *snapfile.Tally) error {
	hash := s.records.Hash()
	version := uint32(snapfile.FormatOwned)
	switch {
	case s.rules != "" || s.unclassified != lru.Stamps{}:
		version = snapfile.FormatRules
	case s.staged != nil:
		version = snapfile.FormatStaged
	case s.owned == (ownership.Slots{}):
		return errors.Join(snapfile.WritePreamble(w, hash, snapfile.FormatPlain), w.Fields(s.header))
	}
	count.Sum += s.owned.Term()
	err := errors.Join(snapfile.WritePreamble(w, hash, version), w.Fields(s.header), w.Fields(s.owned))
	if version != snapfile.FormatRules {
		return err
	}
	count.Rules = digest.RulesTerm(records.HashRules(s.rules), s.unclassified)
	return errors.Join(err, w.Fields(snapfile.RulesHead{Unclassified: s.unclassified, Staged: s.staged != nil}), w.Frame([]byte(s.rules)))
}
