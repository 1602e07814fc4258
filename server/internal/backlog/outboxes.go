package backlog

import (
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op/outboxop"
)

const (
	// maxOutboxes is how many outboxes a survey adds up at once.
	maxOutboxes = 10_000
	// asideSuffix ends the default name of the outbox in which a relay sets events aside.
	asideSuffix = ".aside"
)

// outboxes adds up the parts of outboxes, by name.
type outboxes map[string]*outbox

type outbox struct {
	whole     Counts // the backlog of a consumer group that has read nothing
	unhandled int64  // events that no consumer group has handled
	consumers map[string]Counts
}

// add adds a part. A consumer group has all events ahead of it in the parts that it has not begun.
func (all outboxes) add(name string, whole outboxop.EventBacklog, byGroup map[string]outboxop.EventBacklog) {
	o := all[name]
	if o == nil {
		o = &outbox{consumers: map[string]Counts{}}
		all[name] = o
	}
	for group := range byGroup {
		if _, known := o.consumers[group]; !known {
			o.consumers[group] = o.whole
		}
	}
	unhandled := whole.Events
	for group, sum := range o.consumers {
		b, begun := byGroup[group]
		if !begun {
			b = whole
		}
		o.consumers[group], unhandled = sum.plus(countsOf(b)), min(unhandled, b.Events)
	}
	o.whole, o.unhandled = o.whole.plus(countsOf(whole)), o.unhandled+unhandled
}

func countsOf(b outboxop.EventBacklog) Counts {
	return Counts{Waiting: b.Events, Failed: b.Dropped, Oldest: time.Duration(b.Age) * time.Millisecond}
}

func (all outboxes) moveTo(r Report) {
	for name, o := range all {
		c := Counts{Waiting: o.whole.Waiting, Oldest: o.whole.Oldest}
		if strings.HasSuffix(name, asideSuffix) {
			c.Failed = o.unhandled
		}
		r.Outboxes.add(Name{Of: name}, c)
		for group, c := range o.consumers {
			r.Consumers.add(Name{name, group}, c)
		}
	}
	clear(all)
}
