package touches

import "github.com/ringraft/ringraft/internal/op"

// The bounds of the touches in one entry or message.
const (
	maxKeys  = op.MaxKeys
	maxBytes = 256 << 10
)

// List has copies of keys, in parts that each fit into an entry or a message.
type List struct {
	MaxParts int
	Parts    [][][]byte

	memory []byte // of the last part
}

// Add reports false if the list is full.
func (l *List) Add(key []byte) (added bool) {
	last := len(l.Parts) - 1
	if last < 0 || len(l.Parts[last]) == maxKeys || len(l.memory)+len(key) > maxBytes {
		if len(l.Parts) >= l.MaxParts {
			return false
		}
		l.Parts = append(l.Parts, nil)
		l.memory = nil
		last++
	}
	l.memory = append(l.memory, key...)
	l.Parts[last] = append(l.Parts[last], l.memory[len(l.memory)-len(key):])
	return true
}
