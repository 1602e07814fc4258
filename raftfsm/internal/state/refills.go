package state

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/sys/longcopy"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// With the setting Compact, the records of a restore stay in the group's log until it ends. The state notes where they are, and takes no
// snapshots meanwhile. It also builds the new state in memory, but only while the group's limit has room for both. If it has dropped that,
// it reads the commands again at the end. Both ways give the same state.

// refillLog lists the commands that have brought the records of a restore.
type refillLog struct {
	config   records.Config // of the new state while it fills up, with the time at which the restore began
	bytes    int64          // logical, of the records
	commands []position
	// continued is how many bytes of a continued record each slot has got.
	continued map[uint16]int
	// dictionaries become records only at the end. Until then they would take the versions of slot 0.
	dictionaries map[compressed.ID]*compressed.Dictionary
}

// position is that of a command in the log.
type position struct {
	index   uint64
	command int
}

// unlimited is the limit of the new state while it fills up. The refillLog keeps it within the group's limit.
const unlimited = 1 << 50

func (br *Restore) newRefillLog() *refillLog {
	settings := br.refillSettings()
	settings.MaxBytes = unlimited
	return &refillLog{config: records.Sibling(br.records, settings), continued: map[uint16]int{}, dictionaries: map[compressed.ID]*compressed.Dictionary{}}
}

func (l *refillLog) emptyState() *State {
	s := New(l.config)
	s.records.Dictionaries().UseRestored(l.dictionaries)
	return s
}

// Logged reports whether the log has the records of a restore, and returns their logical bytes.
func (br *Restore) Logged() (bytes int64, logged bool) {
	if !br.staged.logged() {
		return 0, false
	}
	return br.staged.log.bytes, true
}

// DropIfFull frees the new state if the group has no room for both. The caller must be able to read the log again.
func (br *Restore) DropIfFull() {
	if bytes, logged := br.Logged(); logged && br.meter.Usage().Total()+bytes > br.records.Settings().MaxBytes {
		br.staged.state = nil
	}
}

// Missing reports whether Load is needed, and returns the logical bytes that it loads.
func (e *Ended) Missing() (bytes int64, missing bool) {
	if e.staged.state != nil {
		return 0, false
	}
	return e.staged.log.bytes, true
}

// Load builds the new state from the log. commandsAt returns the commands of an applied entry. Load needs no lock.
func (e *Ended) Load(commandsAt func(index uint64) ([]op.Command, error)) (err error) {
	next := e.staged.log.emptyState()
	var decoded uint64
	var commands []op.Command
	for _, at := range e.staged.log.commands {
		if at.index != decoded {
			commands, err = commandsAt(at.index)
			if err != nil {
				return fmt.Errorf("entry %d: %w", at.index, err)
			}
			decoded = at.index
		}
		refill, found := refillAt(commands, at.command)
		if !found {
			return fmt.Errorf("entry %d has no records as its command %d", at.index, at.command)
		}
		adopt(next, refill.Adopt)
	}
	e.staged.state = next
	return nil
}

func refillAt(commands []op.Command, i int) (refill groupop.Refill, found bool) {
	if i < len(commands) {
		refill, found = commands[i].Op.(groupop.Refill)
	}
	return refill, found
}

// logRefill notes the command being applied. Its result does not depend on whether the new state is in memory.
func (br *Restore) logRefill(c *stagedRestore, records groupop.Adopt) op.Result {
	bytes := c.log.bytes
	length := c.log.continued[records.OnSlot]
	for _, r := range records.Records {
		bytes += int64(len(r.Value))
		length += len(r.Value)
		if length > lru.MaxLongValue {
			return op.Fail(op.Invalid("value", "has over %d bytes; the limit is %d", length, lru.MaxLongValue))
		}
		if !r.Continued {
			bytes += lru.Cost(len(r.Key), 0)
			length = 0
		}
	}
	if limits := br.meter.Limits(); bytes > br.records.Settings().MaxBytes+limits.Margin() {
		return op.Fail(limits.BackupTooLarge(bytes))
	}
	if err := c.log.takeDictionaries(records); err != nil {
		return op.Fail(err)
	}
	if len(records.Records) > 0 || records.Last {
		c.log.bytes = bytes
		c.log.continued[records.OnSlot] = length
		c.log.commands = append(c.log.commands, position{br.records.Observers().Feed().Index(), br.state.entry.position})
		if c.state != nil {
			adopt(c.state, records)
		}
	}
	return op.Result{Number: int64(len(records.Records))}
}

// joinContinued keeps the values of continued records. It returns the other records, with their whole values.
func (br *Restore) joinContinued(slot uint16, records []op.Adopted) (whole []op.Adopted) {
	if br.continued[slot] == nil && !slices.ContainsFunc(records, isContinued) {
		return records
	}
	if br.continued == nil {
		br.continued = map[uint16][][]byte{}
	}
	for _, r := range records {
		if r.Continued {
			br.continued[slot] = append(br.continued[slot], bytes.Clone(r.Value))
			continue
		}
		r.Value = longcopy.Join(append(br.continued[slot], r.Value))
		delete(br.continued, slot)
		whole = append(whole, r)
	}
	return whole
}

// logged reports whether the records are in the log. c may be nil.
func (c *stagedRestore) logged() bool { return c != nil && c.log != nil }

// takeDictionaries keeps the dictionaries among some records. It refuses a compressed value that it cannot decode with them: all replicas
// would count as damaged at its first read.
func (l *refillLog) takeDictionaries(records groupop.Adopt) *op.Error {
	var plain []byte
	continues := l.continued[records.OnSlot] > 0
	for _, r := range records.Records {
		var err error
		switch {
		case needsDictionaries(r) && continues:
			err = errors.New("the record before it is incomplete")
		case r.Compressed:
			plain, err = compressed.AppendPlain(reuse.Empty(plain), r.Value, l.dictionaries[compressed.DictionaryOf(r.Value)])
		case groupop.IsDictionary(r.Key):
			err = l.takeDictionary(r)
		}
		if err != nil {
			return op.Invalid("records", "key %.200q: %v", r.Key, err)
		}
		continues = r.Continued
	}
	return nil
}

func (l *refillLog) takeDictionary(r op.Adopted) error {
	d, err := compressed.Open(r.Value)
	if err == nil {
		l.dictionaries[d.ID()] = d
	}
	return err
}

func needsDictionaries(r op.Adopted) bool { return r.Compressed || groupop.IsDictionary(r.Key) }

func isContinued(r op.Adopted) bool { return r.Continued }

func adopt(s *State, o groupop.Adopt) op.Result {
	defer s.evictor.End()
	o.Records = s.restore.joinContinued(o.OnSlot, o.Records)
	return o.Apply(s)
}
