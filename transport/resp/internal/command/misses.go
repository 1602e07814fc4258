package command

import (
	"bytes"
	"iter"
	"strconv"

	"github.com/ringraft/ringraft/transport/resp/internal/exec"
)

// The keyspace event "keymiss" is about reads, which the log does not have. So while it is on, the executor runs all reads, and publishes it.

// MissEvents is the class of that event.
const MissEvents = "m"

// notifyMisses publishes the event for each missing key that a command reads.
func (t *Tx) notifyMisses(q Request) {
	if !t.TellsOf(MissEvents) {
		return
	}
	for _, key := range q.sourceKeys() {
		if t.Exists(key) {
			continue
		}
		for channel, message := range EventMessages(t.TellsOf, key, "keymiss") {
			t.Publish(exec.Message{Channel: channel, Message: message})
		}
	}
}

// sourceKeys returns the keys that Redis looks up for reading.
func (q Request) sourceKeys() [][]byte {
	keys := q.KeyArgs()
	switch q.Name {
	case "object", "memory":
		return nil
	case "pfmerge":
		return keys
	case "getset", "getdel", "getex", "copy", "sort", "georadius", "georadiusbymember":
		return keys[:1]
	case "sunionstore", "sinterstore", "sdiffstore", "zunionstore", "zinterstore", "zdiffstore", "zrangestore", "geosearchstore", "bitop":
		return keys[1:]
	case "set":
		if o, _, err := parseSet(q); err == nil && o.get {
			return keys
		}
	}
	if q.Has(ReadOnly) && !q.Has(Script) {
		return keys
	}
	return nil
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
