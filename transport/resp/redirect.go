package resp

import (
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/session"
	"github.com/ringraft/ringraft/transport/resp/internal/topology"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// At the cluster port, a command for another node's slot gets MOVED. Clients cannot repeat half of a pipeline or transaction. So commands
// that arrive together are judged by one view, and a transaction that has begun here also ends here, by forwarding if its leader moves.

const (
	errCrossSlot = wire.Error("CROSSSLOT Keys in request don't hash to the same slot")

	noSlot = keyslot.Count
	// viewLife bounds the use of one view by a client that never pauses.
	viewLife = time.Second
)

// router checks the slots of one connection's commands. Only the reading goroutine uses it.
type router struct {
	port    *port
	session *session.Session

	view      *topology.View // of the commands that have arrived together, or nil
	viewTime  time.Duration  // see command.Request.Begun
	watched   uint16         // the slot of the open transaction's last WATCH, or noSlot
	queued    uint16         // that of its last queued command, or noSlot
	pipelined bool           // the next command has arrived with the one before it
}

// route returns why the node does not run a command, or nil. more says that another one has arrived behind it.
func (r *router) route(q command.Request, more bool) error {
	if r.view == nil || q.Begun-r.viewTime > viewLife {
		r.view = r.port.view()
		r.viewTime = q.Begun
	}
	view := r.view
	pipelined := r.pipelined || more
	r.noteInput(more)
	if !r.session.InTransaction() {
		r.watched = noSlot
		r.queued = noSlot
	}
	if err := checkDatabase(q); err != nil {
		return err
	}
	slot, err := slotOf(q)
	if err != nil || slot == noSlot || slot == r.watched || slot == r.queued {
		return err
	}
	if q.Name == "ssubscribe" && !(pipelined && r.failsOnRedirectedPipelines()) {
		return view.RedirectSubscriber(slot)
	}
	if view.Serves(slot/topology.PerSlot, false) || pipelined && r.failsOnRedirectedPipelines() {
		r.noteAccepted(q, slot)
		return nil
	}
	return view.Redirect(slot, r.followerMayRun(q))
}

func (r *router) noteAccepted(q command.Request, slot uint16) {
	switch {
	case r.session.InMulti():
		r.queued = slot
	case q.Name == "watch":
		r.watched = slot
	}
}

// servesReads reports whether a read may skip route. It must not overtake a write that an older view has redirected.
func (r *router) servesReads(key []byte) bool {
	newest := r.port.view()
	slot := newest.Map.SlotOf(key)
	if r.view != nil && r.view != newest && !r.view.Serves(slot, r.session.ReadOnly) {
		return false
	}
	return newest.Serves(slot, r.session.ReadOnly)
}

// noteInput follows each command or burst of reads.
func (r *router) noteInput(more bool) {
	r.pipelined = more
	if !more {
		r.view = nil
	}
}

// failsOnRedirectedPipelines reports whether the client's library hands MOVED in a pipeline to the program. Its next single command
// updates its table.
func (r *router) failsOnRedirectedPipelines() bool {
	library := r.session.Label().Library
	return strings.HasPrefix(library, "jedis") || strings.HasPrefix(library, "ioredis")
}

func (r *router) followerMayRun(q command.Request) bool {
	writes := q.Has(command.Write|command.Script) && !q.Has(command.ReadOnly)
	return q.Has(command.PubSub) || r.session.ReadOnly && !writes
}

// routeBlocked is route for a command that waits at a key. The channel is closed when the answer may change.
func (r *router) routeBlocked(key []byte) (changed <-chan struct{}, err error) {
	if !r.session.ClusterPort {
		return nil, nil
	}
	view := r.port.view()
	return view.Roster.Changed, view.Redirect(slotOfKey(key), r.session.ReadOnly)
}

// slotOfKey returns Redis's slot for the name of a key.
func slotOfKey(key []byte) uint16 {
	_, name := database.Split(key)
	return keyslot.Of(name)
}

// slotOf returns the slot of a command's keys or shard channels, or noSlot.
func slotOf(q command.Request) (uint16, error) {
	var keys [][]byte
	switch q.Name {
	case "spublish":
		keys = q.Args[:1]
	case "ssubscribe":
		keys = q.Args
	default:
		keys = q.AppendKeyArgs(make([][]byte, 0, 8))
		if destination, stores := q.StoreOption(); stores {
			keys = append(keys, destination)
		}
	}
	if len(keys) == 0 {
		return noSlot, nil
	}
	slot := slotOfKey(keys[0])
	for _, key := range keys[1:] {
		if slotOfKey(key) != slot {
			return noSlot, errCrossSlot
		}
	}
	return slot, nil
}

// checkOneSlot refuses a transaction over several slots.
func checkOneSlot(commands []command.Request) error {
	common := uint16(noSlot)
	for _, q := range commands {
		slot, _ := slotOf(q) // it has passed route
		if common == noSlot {
			common = slot
		}
		if slot != noSlot && slot != common {
			return errCrossSlot
		}
	}
	return nil
}

// checkDatabase refuses the commands that use other databases. A database is a prefix of its keys, so these would have other slots.
func checkDatabase(q command.Request) error {
	isOtherDatabase := func(arg []byte) bool {
		db, err := q.ParseDB(arg)
		return err == nil && db != 0
	}
	switch q.Name {
	case "select":
		if isOtherDatabase(q.Args[0]) {
			return wire.Error("ERR SELECT is not allowed in cluster mode")
		}
	case "move":
		return wire.Error("ERR MOVE is not allowed in cluster mode")
	case "copy":
		if slices.ContainsFunc(q.Args[2:], isOtherDatabase) {
			return wire.Error("ERR DB index is out of range")
		}
	}
	return nil
}

// setReadOnly serves READONLY or READWRITE.
func setReadOnly(on bool) handler {
	return func(c *conn, _ command.Request, r *wire.Reply) error {
		c.session.ReadOnly = on
		r.OK()
		return nil
	}
}
