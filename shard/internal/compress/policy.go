package compress

import (
	"slices"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/rulematch"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// policy says which keys one cluster map compresses. It never changes.
type policy struct {
	source  *placement.Map
	matcher *rulematch.Matcher // nil if no key is compressed
}

func newPolicy(m *placement.Map) *policy {
	p := &policy{source: m}
	wanted := m.Settings.Compress || slices.ContainsFunc(m.Rules, func(r rule.Rule) bool { return r.Compress })
	if wanted && compat.At(m.FeatureLevel).Compression {
		p.matcher = rulematch.New(m.Rules)
	}
	return p
}

func (p *policy) isOn() bool { return p.matcher != nil }

// scopeOf returns the prefix of a key's rule, or else that of its database.
func (p *policy) scopeOf(key []byte) (scope []byte, compresses bool) {
	if !p.isOn() {
		return nil, false
	}
	all := p.source.Settings.Compress
	i := p.matcher.Match(key)
	if i == rulematch.None {
		_, name := database.Split(key)
		return key[:len(key)-len(name)], all
	}
	r := &p.source.Rules[i]
	return key[:len(r.Prefix)], all || r.Compress
}

// has reports whether new values may have a scope.
func (p *policy) has(scope string) bool {
	found, compresses := p.scopeOf([]byte(scope))
	return compresses && len(found) == len(scope)
}
