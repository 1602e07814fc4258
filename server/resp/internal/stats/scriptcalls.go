package stats

import "github.com/ringraft/ringraft/internal/sys/usage"

// ScriptCalls are the commands that scripts have called in one run of a transaction. They count only if that run is the last one.
type ScriptCalls []commandCalls

type commandCalls struct {
	command       *usage.Counts
	calls, failed int64
}

// usualCommands is how many different commands most scripts call at most.
const usualCommands = 8

// Note adds a call.
func (s *ScriptCalls) Note(command *usage.Counts, failed bool) {
	c := s.of(command)
	c.calls++
	if failed {
		c.failed++
	}
}

func (s *ScriptCalls) of(command *usage.Counts) *commandCalls {
	for i := range *s {
		if (*s)[i].command == command {
			return &(*s)[i]
		}
	}
	if *s == nil {
		*s = make(ScriptCalls, 0, usualCommands)
	}
	*s = append(*s, commandCalls{command: command})
	return &(*s)[len(*s)-1]
}

// CountScripts adds the calls to the counts of their commands.
func (c *Counters) CountScripts(all ScriptCalls) {
	for _, calls := range all {
		calls.addTo(calls.command)
		if c.node != nil {
			calls.addTo(c.ownCounts(calls.command))
		}
	}
}

func (c commandCalls) addTo(counts *usage.Counts) {
	counts.InScripts.Add(c.calls)
	if c.failed > 0 {
		counts.FailedInScripts.Add(c.failed)
	}
}
