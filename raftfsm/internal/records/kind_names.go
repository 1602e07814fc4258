package records

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
)

// The names of keyspace events go to the feed. No record keeps them.

// The events that depend on the state. The first letter is the class.
var (
	eventOfNewKey        = []byte("nnew")
	eventOfRemoval       = []byte("gdel")
	eventOfExpiredFields = []byte("hhexpired")
)

// Names are the keyspace events of the running operation, if it changes its key. See txnop.AttachSeriesNames.
type Names struct {
	table         *Table
	namesKey      []byte
	names         []byte // empty if there are none
	fieldsExpired bool   // the operation removes them on its way

	// Memory for the event.
	list    [][]byte
	encoded []byte
}

// Expect sets the names for the next change of a client's record, or none. namesKey is the key of their event.
func (n *Names) Expect(namesKey, names []byte, fieldsExpired bool) {
	n.namesKey = namesKey
	n.names = names
	n.fieldsExpired = fieldsExpired
}

// announce adds names to the feed, in front of a change of a client's record.
func (n *Names) announce(why cause, old *lru.Ref) {
	if why == expired {
		n.announceFieldExpiry(old)
	} else if len(n.names) > 0 {
		n.announceExpected(why, old)
	}
}

func (n *Names) announceExpected(why cause, old *lru.Ref) {
	if why > removed {
		return
	}
	n.list = reuse.Empty(n.list)
	if n.fieldsExpired {
		n.list = append(n.list, eventOfExpiredFields)
	}
	if old.Stamp == 0 {
		n.list = append(n.list, eventOfNewKey)
	}
	for name := range bytes.SplitSeq(n.names, []byte(" ")) {
		n.list = append(n.list, name)
	}
	if why == removed && !bytes.Equal(n.names, eventOfRemoval) {
		n.list = append(n.list, eventOfRemoval)
	}
	n.encoded = op.EventNames{Key: old.Key, Names: n.list, Changed: true}.AppendTo(reuse.Empty(n.encoded))
	n.table.feed.Add(&op.Event{Why: op.WhySet, Key: n.namesKey, Value: n.encoded})
	clear(n.list)
	n.names = nil
}

// announceFieldExpiry adds Redis's events for an expired record, if it is a hash that has ended with its last field. All replicas must number
// their events alike, so that begins with a group setting.
func (n *Names) announceFieldExpiry(old *lru.Ref) {
	t := n.table
	if !endsWithLastField(old) || !t.settings.SafeEviction {
		return
	}
	names := t.hash.AttachNames(op.EventNames{Key: old.Key, Names: [][]byte{eventOfExpiredFields, eventOfRemoval}}, 0)
	t.feed.Add(&op.Event{Why: op.WhySet, Key: names.Key, Value: names.Value})
	t.feed.Waits.Changed(names.Key, 0)
}

// consumeNames adds an op.EventNames to the feed. It first removes an expired or flushed record at their key, so that the event of its
// end comes before those of the next value.
//
// If the names are an effect of a prepared part, a collection stays: it was alive at Prepare, and the part may change some of its pages.
func consumeNames(t *Table, key []byte, r op.Record, prepared bool) bool {
	if op.IsMessagesKey(key) {
		t.feed.AddMessages(key, r.Value)
		return true
	}
	names, err := op.DecodeEventNames(r.Value)
	if err == nil && t.settings.Compact {
		stays := prepared && t.Find(names.Key).Kind == uint8(op.TreeKind)
		if !stays {
			t.Live(names.Key)
		}
	}
	t.feed.Add(&op.Event{Why: op.WhySet, Key: key, Value: r.Value})
	t.feed.Waits.Changed(key, 0)
	return true
}
