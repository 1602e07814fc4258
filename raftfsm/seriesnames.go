package raftfsm

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
)

// The events that depend on the state. The first letter is the class.
var (
	eventOfNewKey        = []byte("nnew")
	eventOfRemoval       = []byte("gdel")
	eventOfExpiredFields = []byte("hhexpired")
)

// pendingNames are the keyspace events of the running operation, if it changes its key. See op.AttachSeriesNames.
type pendingNames struct {
	namesKey      []byte
	names         []byte // empty if there are none
	fieldsExpired bool   // the operation removes them on its way

	// Memory for the event.
	list    [][]byte
	encoded []byte
}

// NameChange is called before and after each operation of a series with names.
func (s *state) NameChange(namesKey, key, names []byte) {
	p := &s.records.pendingNames
	p.namesKey = namesKey
	p.names = names
	p.fieldsExpired = len(names) > 0 && names[0] == byte(collection.Hash) && s.hasExpiredFields(key)
}

func (s *state) hasExpiredFields(key []byte) bool {
	root := s.records.ref(s.slotHash.SlotOf(key), key)
	if !fieldsMayExpire(&root.Item) {
		return false
	}
	const dawn = 1 // seen from then, the next deadline is the first one
	res := op.Elements{Key: key, Name: []byte("hlen"), Time: dawn}.Read(&view{state: s, now: s.time})
	return res.TTL > 0 && past(dawn+res.TTL, s.time)
}

// addTo adds the names to a feed, in front of an operation's change of a client's record.
func (p *pendingNames) addTo(f *observers, why cause, old *lru.Ref) {
	p.list = reuse.Empty(p.list)
	if p.fieldsExpired {
		p.list = append(p.list, eventOfExpiredFields)
	}
	if old.Stamp == 0 {
		p.list = append(p.list, eventOfNewKey)
	}
	for name := range bytes.SplitSeq(p.names, []byte(" ")) {
		p.list = append(p.list, name)
	}
	if why == removed && !bytes.Equal(p.names, eventOfRemoval) {
		p.list = append(p.list, eventOfRemoval)
	}
	p.encoded = op.EventNames{Key: old.Key, Names: p.list, Changed: true}.AppendTo(reuse.Empty(p.encoded))
	f.Add(&op.Event{Why: op.WhySet, Key: p.namesKey, Value: p.encoded})
	clear(p.list)
	p.names = nil
}
