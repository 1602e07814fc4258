package scripts

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// Libraries load a script once, and expect it to be there also when their connection has moved to another node. So SCRIPT LOAD and SCRIPT
// FLUSH reach all nodes, and a node that has no script for an EVALSHA asks the others, for example after a restart.

const (
	// Mark is the first byte of this package's messages.
	Mark = 's'
	// maxCalls is how many of them may be in flight to one node.
	maxCalls = 8
	// messageBytes of scripts end a message.
	messageBytes = 1 << 20
	// evaluatedMark precedes the text of a script that only EVAL has sent. No Lua program begins with it.
	evaluatedMark = 0

	errNoScript = wire.Error("NOSCRIPT No matching script. Please use EVAL.")
)

// message loads scripts, asks for one, or flushes.
type message struct {
	Loaded string   `codec:"loaded,omitempty"` // the text of a script
	More   []string `codec:"more,omitempty"`   // further ones
	Wanted string   `codec:"wanted,omitempty"` // the SHA-1 of one. The answer is its text, or nothing
	Marked bool     `codec:"marked,omitempty"` // always set with Wanted. Without it, release 1.5.0 sends no evaluatedMark
	Flush  bool     `codec:"flush,omitempty"`
}

func (m message) encode() []byte { return append([]byte{Mark}, op.EncodeDetail(m)...) }

// audience is a hash of the connections to the other nodes. It changes when a node joins, restarts or becomes reachable again.
type audience uint64

func (s *Cache) audience() audience {
	hash := fnv.New64a()
	for _, node := range s.others.Others() {
		fmt.Fprintln(hash, node, s.others.Reachable(node), s.others.Connection(node))
	}
	return audience(hash.Sum64())
}

func (s *Cache) isShared(text string, with audience) bool {
	sha := script.SHA(text)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.loaded.sharedWith[sha] == with
}

func (s *Cache) noteShared(texts []string, with audience) {
	for _, text := range texts {
		sha := script.SHA(text)
		s.mu.Lock()
		if s.loaded.has(sha) {
			s.loaded.sharedWith[sha] = with
		}
		s.mu.Unlock()
	}
}

// Share lets the other nodes load the scripts that they have not got yet. It overwrites texts.
func (s *Cache) Share(ctx context.Context, texts []string) {
	present := s.audience()
	texts = slices.DeleteFunc(texts, func(text string) bool { return s.isShared(text, present) })
	defer s.noteShared(texts, present)
	for len(texts) > 0 {
		count, size := 0, 0
		for count < len(texts) && size < messageBytes {
			size += len(texts[count])
			count++
		}
		s.loads.Broadcast(ctx, message{Loaded: texts[0], More: texts[1:count]}.encode())
		texts = texts[count:]
	}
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
	text := s.loads.Broadcast(ctx, message{Wanted: sha, Marked: true}.encode())
	if text == nil {
		return nil, errNoScript
	}
	if text[0] == evaluatedMark {
		return s.ForEval(ctx, string(text[1:]), u)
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
	case m.Wanted != "":
		text = s.wantedText(m)
	default:
		err = s.loadAll(ctx, append(m.More, m.Loaded))
	}
	return text, err
}

func (s *Cache) wantedText(m message) []byte {
	known := s.Find(m.Wanted)
	switch {
	case known == nil:
		return nil
	case !s.isLoaded(known):
		return append([]byte{evaluatedMark}, known.Text...)
	}
	return []byte(known.Text)
}

func (s *Cache) loadAll(ctx context.Context, texts []string) error {
	ctx, cancel := context.WithTimeout(ctx, peers.MaxWait)
	defer cancel()
	for _, text := range texts {
		if _, err := s.Load(ctx, text, access.System); err != nil {
			return err
		}
	}
	s.noteShared(texts, s.audience()) // the sender reaches the others
	return nil
}
