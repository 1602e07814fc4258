package scripts

import (
	"context"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/peers"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/resp/script"
)

// Libraries load a script once, and expect it to be there also when their connection has moved to another node. So SCRIPT LOAD and SCRIPT
// FLUSH reach all nodes, and a node that has no script for an EVALSHA asks the others, for example after a restart.

const (
	// Mark is the first byte of this package's messages.
	Mark = 's'
	// maxCalls is how many of them may be in flight to one node.
	maxCalls = 8

	errNoScript = wire.Error("NOSCRIPT No matching script. Please use EVAL.")
)

// message has one of its fields.
type message struct {
	Loaded string `codec:"loaded,omitempty"` // the text of a script
	Wanted string `codec:"wanted,omitempty"` // the SHA-1 of one. The answer is its text, or nothing
	Flush  bool   `codec:"flush,omitempty"`
}

func (m message) encode() []byte { return append([]byte{Mark}, op.EncodeDetail(m)...) }

// Share lets the other nodes load a script.
func (s *Cache) Share(ctx context.Context, loaded *script.Script) {
	s.loads.Broadcast(ctx, message{Loaded: loaded.Text}.encode())
}

// Flush removes the scripts of all nodes.
func (s *Cache) Flush(ctx context.Context) {
	s.clear()
	s.flushes.Broadcast(ctx, message{Flush: true}.encode())
}

// Fetch returns the script with a SHA-1, from this node or another one.
func (s *Cache) Fetch(ctx context.Context, sha string, u *access.User) (*script.Script, error) {
	if known := s.Find(sha); known != nil {
		return known, nil
	}
	if len(sha) != len(script.SHA("")) {
		return nil, errNoScript
	}
	text := s.loads.Broadcast(ctx, message{Wanted: sha}.encode())
	if text == nil {
		return nil, errNoScript
	}
	return s.Load(ctx, string(text), u)
}

// Handle answers a message of another node, without its Mark.
func (s *Cache) Handle(ctx context.Context, encoded []byte) (text []byte, err error) {
	var m message
	if err := op.DecodeDetail(encoded, &m); err != nil {
		return nil, err
	}
	switch {
	case m.Flush:
		s.clear()
	case m.Loaded != "":
		ctx, cancel := context.WithTimeout(ctx, peers.MaxWait)
		defer cancel()
		_, err = s.Load(ctx, m.Loaded, access.System)
	default:
		if known := s.Find(m.Wanted); known != nil {
			text = []byte(known.Text)
		}
	}
	return text, err
}
