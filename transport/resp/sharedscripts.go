package resp

import (
	"context"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
	"github.com/ringraft/ringraft/transport/resp/script"
)

// Libraries load a script once, and expect it to be there also when their connection has moved to another node. So SCRIPT LOAD and SCRIPT
// FLUSH reach all nodes, and a node that has no script for an EVALSHA asks the others, for example after a restart.

// scriptMark is the first byte of what nodes tell each other about scripts.
const scriptMark = 's'

// maxScriptCalls is how many such messages a node sends at once.
const maxScriptCalls = 8

// scriptNews is one of three things.
type scriptNews struct {
	Loaded string `codec:"loaded,omitempty"` // the text of a script
	Wanted string `codec:"wanted,omitempty"` // the SHA-1 of one. The answer is its text, or nothing
	Flush  bool   `codec:"flush,omitempty"`
}

// tellScripts tells all nodes that can be reached. It returns the first answer that is not empty, and "" without one. It does nothing if too
// much is being told already.
func (s *Server) tellScripts(ctx context.Context, news scriptNews) string {
	select {
	case s.scriptCalls <- struct{}{}:
		defer func() { <-s.scriptCalls }()
	default:
		return ""
	}
	return s.askOthers(ctx, append([]byte{scriptMark}, op.EncodeDetail(news)...))
}

// toldOfScripts answers tellScripts.
func (s *Server) toldOfScripts(message []byte) (text []byte, err error) {
	var news scriptNews
	if err := op.DecodeDetail(message, &news); err != nil {
		return nil, err
	}
	switch {
	case news.Flush:
		s.scripts.clear()
	case news.Loaded != "":
		ctx, cancel := context.WithTimeout(s.ctx, pubsub.Patience)
		defer cancel()
		_, err = s.scripts.load(ctx, news.Loaded, access.System)
	default:
		if known := s.scripts.find(news.Wanted); known != nil {
			text = []byte(known.Text)
		}
	}
	return text, err
}

// scriptOf returns the script with a SHA-1.
func (s *Server) scriptOf(ctx context.Context, sha string, u *access.User) (*script.Script, error) {
	if known := s.scripts.find(sha); known != nil {
		return known, nil
	}
	if len(sha) == len(script.SHA("")) {
		if text := s.tellScripts(ctx, scriptNews{Wanted: sha}); text != "" {
			return s.scripts.load(ctx, text, u)
		}
	}
	return nil, errNoScript
}
