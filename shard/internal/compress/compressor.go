package compress

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/placement/compresspolicy"
	"github.com/ringraft/ringraft/shard/internal/group"
)

// keptBytes is how much memory a buffer keeps for the next write.
const keptBytes = 256 << 10

// Compressor compresses the writes of one replica. Any goroutine may use it.
type Compressor struct {
	group  *group.Group
	node   *Node
	policy atomic.Pointer[compresspolicy.Policy]

	mu       sync.Mutex
	scopes   map[string]*scope // of a leader, by name
	sampling int               // samples that have a place
	now      time.Time         // of the last tick

	retirer retirer // only Maintain uses it
}

// New returns the compressor of a replica.
func New(g *group.Group, node *Node) *Compressor {
	return &Compressor{group: g, node: node, scopes: map[string]*scope{}, now: time.Now()}
}

func (c *Compressor) currentPolicy() *compresspolicy.Policy {
	m := c.group.Map()
	p := c.policy.Load()
	if p == nil || p.Map != m {
		p = compresspolicy.New(m)
		c.policy.Store(p)
	}
	return p
}

// IsOn reports whether the cluster compresses any keys.
func (c *Compressor) IsOn() bool { return c.currentPolicy().IsOn() }

// buffer is the memory for one write.
type buffer struct{ values, command []byte }

func (b *buffer) reset() {
	b.values = reuse.Empty(b.values)
	b.command = reuse.Empty(b.command)
	if cap(b.values)+cap(b.command) > keptBytes {
		*b = buffer{}
	}
}

// Propose calls propose with the command for the log. That is valid until propose returns.
func (c *Compressor) Propose(req *op.Request, propose func(command []byte)) {
	p := c.currentPolicy()
	b := c.node.buffers.Get().(*buffer)
	compress := op.Compressor(func(key, value []byte) []byte { return c.compress(p, b, key, value) })
	o, changed := opcodec.Write(compress, req.Op)
	command := req.Raw
	if changed {
		b.command = op.AppendCommand(b.command, op.Command{Session: req.Session, Sequence: req.Sequence, Acknowledged: req.Acknowledged, Op: o})
		command = b.command
	}
	propose(command)
	b.reset()
	c.node.buffers.Put(b)
}

// compress returns no bytes if the value stays plain.
func (c *Compressor) compress(p *compresspolicy.Policy, b *buffer, key, value []byte) []byte {
	name, compresses := p.ScopeOf(key)
	if !compresses {
		return nil
	}
	s, dictionary := c.begin(name, key, len(value))
	if s == nil {
		return nil
	}
	start := len(b.values)
	b.values = c.node.encoders.Append(b.values, value, dictionary)
	stored := b.values[start:]
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.dictionary == dictionary {
		s.note(len(value), len(stored))
	}
	return stored
}

// begin samples a value. It returns no scope if the value is skipped.
func (c *Compressor) begin(name, key []byte, length int) (*scope, *compressed.Dictionary) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.scopes[string(name)]
	if s == nil {
		s = c.addScopeLocked(string(name))
	}
	c.sampleLocked(s, key, length)
	tries := s.tries(length)
	if !tries {
		return nil, nil
	}
	return s, s.dictionary
}

func (c *Compressor) sampleLocked(s *scope, key []byte, length int) {
	if s.wantsSample(c.now) {
		s.sample = newSample(c.now)
	}
	if s.sample == nil {
		return
	}
	if s.sample.needsPlace(key) {
		if c.sampling >= mostSamples {
			s.sample.waits = true
			return
		}
		s.sample.place(c.now)
		c.sampling++
	}
	s.sample.add(key, length)
}

func (c *Compressor) addScopeLocked(name string) *scope {
	s := &scope{name: name}
	c.scopes[name] = s
	return s
}
