package compress

import (
	"math"
	"time"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/placement/compresspolicy"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/group"
)

// This file keeps the scopes in step with the group's dictionaries, and starts the learning of new ones.

// Maintain is called at every tick. It does not block.
func (c *Compressor) Maintain() {
	p := c.currentPolicy()
	stored := c.group.FSM.Usage().Dictionaries()
	for _, d := range stored {
		c.node.decoders.Serve(d.Dictionary)
	}
	now := time.Now()
	proposes := (p.IsOn() || len(stored) > 0) && c.group.TakesOptionalWrites()
	c.mu.Lock()
	c.now = now
	c.followLocked(p, stored)
	c.checkSamplesLocked(proposes)
	c.mu.Unlock()
	if proposes {
		c.retirer.retire(c.group, p, stored, now)
	}
}

// followLocked gives each scope its current dictionary. Followers do that too, so the first write of a new leader has one.
func (c *Compressor) followLocked(p *compresspolicy.Policy, stored []raftfsm.DictionaryStatus) {
	if len(stored) == 0 && len(c.scopes) == 0 {
		return
	}
	current := make(map[string]*compressed.Dictionary, len(stored))
	for _, d := range stored {
		name := d.Dictionary.Scope()
		if d.Retired {
			continue
		}
		current[name] = d.Dictionary
		if c.scopes[name] == nil {
			c.addScopeLocked(name)
		}
	}
	for name, s := range c.scopes {
		s.use(current[name], c.now)
		if !p.Has(name) {
			delete(c.scopes, name)
		}
	}
}

func (c *Compressor) checkSamplesLocked(proposes bool) {
	c.sampling = 0
	wanted := c.placeIsWantedLocked()
	for _, s := range c.scopes {
		switch {
		case s.sample == nil:
			continue
		case proposes && s.sample.ready(c.now):
			c.startLearningLocked(s)
		case s.sample.expired(c.now), wanted && s.sample.idles(c.now):
			s.sample = nil
			continue
		}
		if s.sample.placed {
			c.sampling++
		}
	}
}

func (c *Compressor) placeIsWantedLocked() bool {
	for _, s := range c.scopes {
		if s.sample != nil && s.sample.waits {
			return true
		}
	}
	return false
}

func (c *Compressor) startLearningLocked(s *scope) {
	end := c.node.beginLearning(s.attempted.IsZero())
	if end == nil {
		return
	}
	taken, name, current := s.sample, s.name, s.dictionary
	taken.taken = true
	started := c.group.Background.Start(func() {
		values := taken.values(c.group)
		learned, ratio := compressed.Learn(name, values, current)
		c.announce(s, learned)
		end()
		c.endSample(s, taken, len(values), ratio)
		if learned != nil {
			c.store(learned, ratio)
		}
	})
	if !started {
		end()
	}
}

// endSample counts no attempt if most writes of the sample have left no value. The next ticks read it again, because one write can fill a
// sample before it is queued. After those, the next sample begins at once.
func (c *Compressor) endSample(s *scope, ended *sample, values int, ratio float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	missing := values < len(ended.keys)/leastFoundShare
	switch {
	case s.sample != ended:
	case missing && ended.rereads < mostRereads:
		ended.rereads++
		ended.taken = false
	case missing:
		s.sample = nil
	default:
		s.endAttempt(time.Now(), ratio)
	}
}

// store does not wait. After a failure, the next attempt learns anew.
func (c *Compressor) store(d *compressed.Dictionary, ratio float64) {
	o := groupop.StoreDictionary{Dictionary: d.Encoded()}
	c.group.Propose(o, group.Encode(o), group.ReplyFunc(func(res op.Result) {
		log := c.group.Log.With("prefix", d.Scope())
		switch {
		case res.Err == nil:
			log.Info("dictionary learned", "ratio", math.Round(10*ratio)/10)
		case res.Err.Is(op.ErrOutOfMemory):
			log.Warn("a new dictionary does not fit, so values shrink less; compress fewer rules, or add memory")
		}
	}))
}
