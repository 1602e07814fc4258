package resp

import (
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// Equivalents returns the function access.Rules.Equivalent. Only a node has a use for it.
func Equivalents() func(rules []string) access.Equivalent {
	commands := sync.OnceValue(newEquivalents)
	return func(rules []string) access.Equivalent {
		isForbidden := func(q command.Request) bool { return !q.AllowedBy(rules) }
		return access.Equivalent{
			Reads:    !slices.ContainsFunc(commands().reads, isForbidden),
			Writes:   !slices.ContainsFunc(commands().writes, isForbidden),
			Scans:    commands().scan.AllowedBy(rules),
			Observes: commands().info.AllowedBy(rules),
		}
	}
}

// equivalents are the commands that do what the other protocols offer. None of those offers a dangerous command, such as FLUSHALL.
type equivalents struct {
	reads, writes []command.Request
	scan, info    command.Request
}

func newEquivalents() *equivalents {
	catalog := catalogOf(commandTable())
	e := &equivalents{scan: catalog.RequestFor("scan"), info: catalog.RequestFor("info")}
	for _, name := range catalog.FullNames() {
		q := catalog.RequestFor(name)
		namesKeys := q.Keys != (command.KeyRange{}) || q.Counted > 0
		switch {
		case !namesKeys, q.In("dangerous"):
		case q.In("write"):
			e.writes = append(e.writes, q)
		case q.In("read"):
			e.reads = append(e.reads, q)
		}
	}
	return e
}
