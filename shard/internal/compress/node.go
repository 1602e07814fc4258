package compress

import (
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/data/compressed"
)

const (
	// A node keeps an encoder for each memoryPerEncoder bytes of its records, between leastEncoders and mostEncoders.
	memoryPerEncoder            = 48 << 20
	leastEncoders, mostEncoders = 4, 64
	// Likewise for decoders. They take at most 1/64 of that memory, or 8 MiB.
	memoryPerDecoder            = 16 << 20
	leastDecoders, mostDecoders = 32, 1024
	// trimPeriod is after how long an idle encoder is freed at the earliest. Decoders are freed that often.
	trimPeriod = 30 * time.Second
	// restFactor: after learning, a node rests so many times as long before it tries to improve a dictionary.
	restFactor = 20
)

// Node has what all groups of a node share. Any goroutine may use it.
type Node struct {
	encoders *compressed.Encoders
	decoders *compressed.Decoders
	buffers  sync.Pool // of *buffer

	mu       sync.Mutex
	learning bool
	rested   time.Time
	trimmed  time.Time
}

// NewNode takes the node's memory for records, in bytes, or 0 if that is not known.
func NewNode(memory int64) *Node {
	encoders := int64(mostEncoders)
	decoders := int64(mostDecoders)
	if memory > 0 {
		encoders = min(max(memory/memoryPerEncoder, leastEncoders), mostEncoders)
		decoders = min(max(memory/memoryPerDecoder, leastDecoders), mostDecoders)
	}
	return &Node{
		encoders: compressed.NewEncoders(int(encoders)),
		decoders: compressed.NewDecoders(int(decoders)),
		buffers:  sync.Pool{New: func() any { return new(buffer) }},
	}
}

// Maintain is called at every tick.
func (n *Node) Maintain() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.trimmed) >= trimPeriod {
		n.trimmed = time.Now()
		n.encoders.Trim()
		n.decoders.Trim()
	}
}

// beginLearning lets one group learn at a time, since that takes a core and about 10 MB. A first dictionary waits for no rest. Unless it
// returns nil, the caller must call end.
func (n *Node) beginLearning(first bool) (end func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	begun := time.Now()
	if n.learning || !first && begun.Before(n.rested) {
		return nil
	}
	n.learning = true
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.learning = false
		n.rested = time.Now().Add(restFactor * time.Since(begun))
	}
}
