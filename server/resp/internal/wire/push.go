package wire

import "github.com/ringraft/ringraft/internal/memory/budget"

// Push is an array that a client gets without having asked for it. Its parts are texts, numbers, lists of texts, and nil for nothing. Subscribers share
// its memory.
type Push struct {
	IsMessage bool   // of a channel
	Publisher uint64 // of a message that a client has published, or 0

	parts  []any
	texts  [4][]byte        // by version of the protocol
	memory [2]budget.Shared // of the texts in RESP2 and RESP3
}

func NewPush(parts ...any) *Push { return &Push{parts: parts} }

// NewMessage returns the push for a message of a channel.
func NewMessage(publisher uint64, parts ...any) *Push {
	return &Push{IsMessage: true, Publisher: publisher, parts: parts}
}

// NewStatusPush returns a push that is a status reply. line must have no line break.
func NewStatusPush(line string) *Push {
	text := []byte("+" + line + "\r\n")
	return &Push{texts: [4][]byte{2: text, 3: text}, memory: [2]budget.Shared{{Size: len(text)}, {Size: len(text)}}}
}

// In returns the push in a version of the protocol.
func (p *Push) In(proto int) []byte {
	if p.texts[proto] != nil {
		return p.texts[proto]
	}
	r := Reply{Proto: proto}
	r.Array(len(p.parts))
	if proto > 2 {
		r.B[0] = '>'
	}
	for _, part := range p.parts {
		switch part := part.(type) {
		case string:
			r.Text(part)
		case []byte:
			r.Bulk(part)
		case int:
			r.Integer(int64(part))
		case [][]byte:
			if part == nil {
				r.Null()
			} else {
				r.Bulks(part)
			}
		default:
			r.Null()
		}
	}
	p.texts[proto] = r.B
	p.Memory(proto).Size = cap(r.B)
	return r.B
}

// Memory returns that of a result of In.
func (p *Push) Memory(proto int) *budget.Shared { return &p.memory[proto/3] }
