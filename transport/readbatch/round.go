package readbatch

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// A round asks each node once. The first one reads all keys. A second one only proves instants, and most batches need none.

// section is the keys of a round that one node reads.
type section struct {
	batch    *Batch
	link     *link
	question []byte
	answer   []byte
	failed   bool // the node has not answered
}

// end is called once for each section that was sent.
func (s *section) end(answer []byte, failed bool) {
	s.answer = answer
	s.failed = failed
	s.batch.countEnd()
}

func (b *Batch) prepareRound() {
	b.readLocalKeys()
	clear(b.sections)
	b.sections = reuse.Empty(b.sections)
	for i, r := range b.routes {
		if r.link == nil || slices.ContainsFunc(b.routes[:i], func(earlier route) bool { return earlier.link == r.link }) {
			continue
		}
		question, commands := b.questionFor(r.link)
		if commands > 0 {
			b.client.cfg.Count(commands)
			b.sections = append(b.sections, section{batch: b, link: r.link, question: question})
		}
	}
	b.pending.Store(int32(len(b.sections)) + 1)
}

// Send starts the rounds of prepared batches. They share one call to each node. Send waits for none.
func (c *Client) Send(batches ...*Batch) {
	var few [4]*section
	sections := few[:0]
	for _, b := range batches {
		for i := range b.sections {
			sections = append(sections, &b.sections[i])
		}
	}
	slices.SortStableFunc(sections, func(a, b *section) int { return cmp.Compare(a.link.node, b.link.node) })
	for len(sections) > 0 {
		n := 1
		for n < len(sections) && sections[n].link == sections[0].link {
			n++
		}
		sections[0].link.send(sections[:n])
		sections = sections[n:]
	}
	for _, b := range batches {
		b.countEnd()
	}
}

// readLocalKeys stops at the first command that it cannot answer. A read that must ask its leader holds back the later ones.
func (b *Batch) readLocalKeys() {
	question, commands := b.questionFor(nil)
	if commands == 0 {
		return
	}
	b.accept(&section{answer: b.client.answerOwn(question)})
	stopped := false
	for i := range b.commands {
		c := &b.commands[i]
		if stopped && !b.validating {
			c.outcome = Postponed
		}
		if c.outcome != Answered {
			stopped = true
			b.ask(c, false)
		}
	}
}

func (b *Batch) ask(c *command, asked bool) {
	for i := c.first; i < c.end; i++ {
		b.reads[i].asked = asked
	}
}

func (b *Batch) countEnd() {
	left := b.pending.Add(-1)
	if left == 0 {
		b.endRound()
	}
}

func (b *Batch) endRound() {
	for i := range b.sections {
		b.accept(&b.sections[i])
	}
	if b.validating {
		b.done()
		return
	}
	b.validating = b.planValidation()
	if b.validating {
		b.Start(b.done)
	} else {
		b.done()
	}
}

// eachAsked visits the reads of a section.
func (b *Batch) eachAsked(l *link, visit func(*command, *Read)) {
	for i := range b.commands {
		c := &b.commands[i]
		for k := c.first; k < c.end; k++ {
			if r := &b.reads[k]; r.asked && b.linkOf(r) == l {
				visit(c, r)
			}
		}
	}
}

func (b *Batch) questionFor(l *link) (question []byte, commands int) {
	var last *command
	b.eachAsked(l, func(c *command, r *Read) {
		if question == nil {
			question = newQuestion(b.placed.Epoch)
		}
		f := c.flags
		o := c.op
		if b.validating {
			f = f&^withOp | stat | noTouch
			o = nil
		}
		if c != last {
			f |= beginsCommand
			commands++
		}
		last = c
		question = appendLookup(question, f, r.Key, o)
	})
	return question, commands
}

func (b *Batch) accept(s *section) {
	b.bytes += len(s.answer)
	answer := decoderOf(s.answer)
	if s.failed {
		answer.Fail()
	}
	b.eachAsked(s.link, func(c *command, r *Read) {
		if b.validating {
			c.outcome = max(c.outcome, r.validate(c, &answer))
		} else {
			c.outcome = max(c.outcome, answer.result(&r.Result, &r.stability))
		}
	})
}
