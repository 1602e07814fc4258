package resp

import (
	"errors"
	"strings"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// At the cluster port, a command for another node's slot gets MOVED. Clients cannot repeat half of a pipeline or transaction. So commands
// that arrive together are judged by one view, and a transaction that has begun here also ends here, by forwarding if its leader moves.

// viewLife bounds the use of one view by a client that never pauses.
const viewLife = time.Second

// router checks the slots of one connection's commands. Only the reading goroutine uses it.
type router struct {
	port    *port
	session *session.Session

	view      *topology.View // of the commands that have arrived together, or nil
	viewTime  time.Duration  // see command.Request.Begun
	watched   uint16         // the slot of the open transaction's last WATCH, or command.NoSlot
	queued    uint16         // that of its last queued command, or command.NoSlot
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
		r.watched = command.NoSlot
		r.queued = command.NoSlot
	}
	if err := q.CheckDatabase0(); err != nil {
		return err
	}
	slot, err := q.Slot()
	if err != nil || slot == command.NoSlot || slot == r.watched || slot == r.queued {
		return err
	}
	subscribes := q.HasShardChannels() && q.Has(command.WhileSubscribed)
	if subscribes && !r.port.keepsSubscriptionsOf(r.session) && !(pipelined && r.failsOnRedirectedPipelines()) {
		return view.RedirectSubscriber(slot)
	}
	if view.Serves(slot/topology.PerSlot, false) || pipelined && r.failsOnRedirectedPipelines() {
		r.noteAccepted(q, slot)
		return nil
	}
	if q.Has(command.Script) && r.session.ReadOnly && !r.session.InMulti() { // only its run shows whether it writes
		q.Cluster.Moved, _ = errors.AsType[wire.Error](view.Redirect(slot, false))
		return view.Redirect(slot, true)
	}
	return view.Redirect(slot, r.followerMayRun(q))
}

// newScriptRules returns the rules of one script, which route completes. Programs may rely on a single port to let scripts use any slot.
func (r *router) newScriptRules() *command.ClusterRules {
	return &command.ClusterRules{Strict: r.port.inRange()}
}

func (r *router) noteAccepted(q command.Request, slot uint16) {
	switch {
	case r.session.InMulti():
		r.queued = slot
	case q.Has(command.Watches):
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
	return view.Roster.Changed, view.Redirect(command.SlotOfKey(key), r.session.ReadOnly)
}

// checkOneSlot refuses a transaction over several slots.
func checkOneSlot(commands []command.Request) error {
	common := uint16(command.NoSlot)
	for _, q := range commands {
		slot, _ := q.Slot() // it has passed route
		if common == command.NoSlot {
			common = slot
		}
		if slot != command.NoSlot && slot != common {
			return command.ErrCrossSlot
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
