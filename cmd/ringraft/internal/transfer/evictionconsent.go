package transfer

import (
	"iter"
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// evictionConsent says whether an import may evict keys. --may-evict decides if it is given. Otherwise an allkeys policy allows it,
// since that is never a default: the cluster's, or those of the rules for all imported keys.
type evictionConsent struct {
	always  bool
	rules   []rule.Rule        // the cluster's, or nil if none of them can allow evictions
	matcher *rulematch.Matcher // of the rules
	// sawOtherKey is set once the input has had a key without an allkeys rule.
	sawOtherKey atomic.Bool
}

func newEvictionConsent(cmd *console.Invocation, placed placement.Map) *evictionConsent {
	switch {
	case cmd.CLI.IsSet("may-evict"):
		return &evictionConsent{always: cmd.CLI.Bool("may-evict")}
	case evictsAllKeys(placed.Settings.Policy()):
		return &evictionConsent{always: true}
	case slices.ContainsFunc(placed.Rules, isCache):
		return &evictionConsent{rules: placed.Rules, matcher: rulematch.New(placed.Rules)}
	}
	return &evictionConsent{}
}

func evictsAllKeys(p rule.Policy) bool { return p == rule.AllKeysLRU || p == rule.AllKeysLFU }

func isCache(r rule.Rule) bool { return evictsAllKeys(r.Policy(rule.NoEviction)) }

// holds reports whether the keys that were observed so far may cause evictions. Any goroutine may call it.
func (c *evictionConsent) holds() bool {
	return c.always || c.rules != nil && !c.sawOtherKey.Load()
}

func (c *evictionConsent) note(e recordfile.Entry) {
	if c.rules == nil || e.Err != nil || e.Key == "" {
		return
	}
	i := c.matcher.Match([]byte(e.Key))
	if i == rulematch.None || !isCache(c.rules[i]) {
		c.sawOtherKey.Store(true)
	}
}

// observe passes the entries of the input through.
func (c *evictionConsent) observe(entries iter.Seq2[recordfile.Entry, error]) iter.Seq2[recordfile.Entry, error] {
	if c.rules == nil {
		return entries
	}
	return func(yield func(recordfile.Entry, error) bool) {
		for e, err := range entries {
			c.note(e)
			if !yield(e, err) {
				return
			}
		}
	}
}
