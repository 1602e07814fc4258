package command

import (
	"bytes"
	"iter"
	"strconv"

	"github.com/ringraft/ringraft/server/resp/internal/exec"
)

// The keyspace event "keymiss" is about reads, which the log does not have. So while somebody may hear it, the executor runs all reads,
// and publishes it.

// MissEvents is the class of that event.
const MissEvents = "m"

// lookUpSources counts the keys that a command reads, and publishes the event for each missing one.
func (t *Tx) lookUpSources(q *Request) {
	for _, key := range q.sourceKeys() {
		t.Trim()
		exists := t.lookUpSource(q, key)
		t.Reads.Note(exists)
		if exists || !t.Events().TellsOf(MissEvents) || q.Has(NoMissEvent) {
			continue
		}
		for channel, message := range EventMessages(t.Events().TellsOf, key, "keymiss") {
			t.Messages().Publish(exec.Message{Channel: channel, Message: message, Miss: true, Slot: t.SlotHash().SlotOf(key)})
		}
	}
}

func (t *Tx) lookUpSource(q *Request, key []byte) (exists bool) {
	if q.Use == NoUse || q.Lookup == LookUpStat || q.Lookup == LookUpCount {
		return t.Exists(key)
	}
	return t.ExpectValue(key)
}

// Sources says which keys Redis looks up for reading. They count as hits or misses.
type Sources uint8

const (
	usualSources Sources = iota // all keys of a command that is ReadOnly and no Script, and none of any other
	NoSources
	FirstSource
	LaterSources // all keys but the first
	AllSources
	OldValue // the key of a SET with the option GET
)

// sourceKeys returns the keys that Sources names.
func (q *Request) sourceKeys() [][]byte {
	switch q.Sources {
	case usualSources:
		if q.Has(ReadOnly) && q.Keys == OneKey {
			return q.Args[:1]
		}
		if q.Has(ReadOnly) && !q.Has(Script) {
			return q.KeyArgs()
		}
	case FirstSource:
		return q.Args[:1]
	case LaterSources:
		return q.KeyArgs()[1:]
	case AllSources:
		return q.Args
	case OldValue:
		if q.setReturnsOld() {
			return q.Args[:1]
		}
	}
	return nil
}

// setReturnsOld reports whether a SET has the option GET.
func (q *Request) setReturnsOld() bool {
	if !hasOption(q.Args[2:], "get") {
		return false
	}
	o, _, err := parseSet(*q)
	return err == nil && o.get
}

// EventMessages ranges over the channels and messages of a keyspace event.
func EventMessages(tellsOf func(letters string) bool, key []byte, event string) iter.Seq2[[]byte, []byte] {
	db, name := DBOf(key)
	at := "@" + strconv.Itoa(int(db)) + "__:"
	return func(yield func(channel, message []byte) bool) {
		if tellsOf("K") && !yield([]byte("__keyspace"+at+string(name)), []byte(event)) {
			return
		}
		if tellsOf("E") {
			yield([]byte("__keyevent"+at+event), bytes.Clone(name))
		}
	}
}
