package login

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A node sends each verifier that it has made to all others, once. A node that has missed some asks a few others in each round, until it
// has all. Its question has a digest of those it knows, so the answer is empty while the other node knows the same.

const (
	askedPerRound = 3
	minRoundPause = 100 * time.Millisecond
	maxRoundPause = 5 * time.Second
)

// Message is a call between the exchanges of two nodes.
type Message struct {
	Entries []Entry `codec:"entries,omitempty"`
	// Asks wants the receiver's verifiers, unless they have this Digest.
	Asks   bool   `codec:"asks,omitempty"`
	Digest uint64 `codec:"digest,omitempty"`
}

// ExchangeConfig has the dependencies of [NewExchange].
type ExchangeConfig struct {
	Verifiers *Verifiers
	Hashes    func() [][]byte // the slow hashes in the cluster map
	Others    func() []string
	// Call passes a message to Handle at another node. It has a time limit, and returns nothing if it fails.
	Call func(ctx context.Context, node string, m Message) []Entry
}

// Exchange shares a node's verifiers with the other nodes.
type Exchange struct {
	cfg        ExchangeConfig
	mapChanged tasks.Signal
}

// NewExchange returns an exchange. The caller runs Send and Fetch.
func NewExchange(cfg ExchangeConfig) *Exchange {
	return &Exchange{cfg: cfg, mapChanged: tasks.NewSignal()}
}

// NoteMap must be called after a change of the cluster map. It does not block.
func (x *Exchange) NoteMap() { x.mapChanged.Send() }

// Handle answers another node.
func (x *Exchange) Handle(m Message) []Entry {
	x.cfg.Verifiers.Receive(m.Entries)
	if !m.Asks {
		return nil
	}
	entries, digest := x.known(x.cfg.Hashes())
	if digest == m.Digest {
		return nil
	}
	return entries
}

func (x *Exchange) known(hashes [][]byte) (entries []Entry, digest uint64) {
	for _, hash := range hashes {
		if tags := x.cfg.Verifiers.find(hash); tags != nil {
			entries = append(entries, Entry{hash, tags})
			digest += binary.BigEndian.Uint64(hash)
		}
	}
	return entries, digest
}

// Send sends new verifiers until ctx ends.
func (x *Exchange) Send(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-x.cfg.Verifiers.added:
			x.callAll(ctx, x.cfg.Others(), Message{Entries: x.cfg.Verifiers.takeUnsent()})
		}
	}
}

// Fetch asks for missing verifiers, and forgets those of removed passwords, until ctx ends.
func (x *Exchange) Fetch(ctx context.Context) {
	pause := minRoundPause
	for round := 0; ctx.Err() == nil; round++ {
		hashes := x.cfg.Hashes()
		x.cfg.Verifiers.retain(hashes)
		entries, digest := x.known(hashes)
		if len(entries) < len(hashes) {
			x.callAll(ctx, nodesOfRound(x.cfg.Others(), round), Message{Asks: true, Digest: digest})
			pause = min(2*pause, maxRoundPause)
		} else {
			pause = unusedLife
		}
		tasks.Pause(ctx, minRoundPause)
		select {
		case <-ctx.Done():
		case <-time.After(pause - minRoundPause):
		case <-x.mapChanged:
			pause = minRoundPause
		}
	}
}

func nodesOfRound(all []string, round int) (nodes []string) {
	for i := range min(askedPerRound, len(all)) {
		nodes = append(nodes, all[(round*askedPerRound+i)%len(all)])
	}
	return nodes
}

func (x *Exchange) callAll(ctx context.Context, nodes []string, m Message) {
	tasks.InParallel(nodes, func(_ int, node string) { x.cfg.Verifiers.Receive(x.cfg.Call(ctx, node, m)) })
}
