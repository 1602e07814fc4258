package httpapi

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
)

// If-Match and If-None-Match. They are checked in the log entry of the write, so they hold when it
// is applied.

// etagOf returns a version as a strong entity tag.
func etagOf(version uint64) string { return `"` + strconv.FormatUint(version, 10) + `"` }

// versionSet is the versions that a header names, or all versions.
type versionSet struct {
	any  bool
	list []uint64
}

func (s *versionSet) has(version uint64) bool { return s.any || slices.Contains(s.list, version) }

// parseTags returns the versions among the entity tags in the lines of a header (RFC 9110, 8.8.3 and
// 13.1). Weak tags count only if weakToo is true. If the lines are neither * nor a list of entity
// tags, ok is false, and the set is empty.
func parseTags(lines []string, weakToo bool) (set *versionSet, ok bool) {
	text := strings.Trim(strings.Join(lines, ","), " \t")
	if text == "*" {
		return &versionSet{any: true}, true
	}
	set = new(versionSet)
	text = strings.TrimLeft(text, ", \t")
	for text != "" {
		rest, weak := strings.CutPrefix(text, "W/")
		rest, quoted := strings.CutPrefix(rest, `"`)
		end := strings.IndexFunc(rest, func(r rune) bool { return r == '"' || r <= ' ' || r == 0x7f })
		if !quoted || end < 0 || rest[end] != '"' {
			return new(versionSet), false
		}
		tag := rest[:end]
		text = strings.TrimLeft(rest[end+1:], " \t")
		if text != "" && text[0] != ',' {
			return new(versionSet), false
		}
		text = strings.TrimLeft(text, ", \t") // empty elements are allowed
		version, _ := strconv.ParseUint(tag, 10, 64)
		if version > 0 && strconv.FormatUint(version, 10) == tag && (weakToo || !weak) {
			set.list = append(set.list, version)
		}
		ok = true
	}
	return set, ok
}

// precondition is the If-Match and the If-None-Match of a request.
type precondition struct {
	match   *versionSet // nil if the header is missing
	noMatch *versionSet
}

// newPrecondition reads the headers. An If-Match that is not a valid list matches nothing. An
// If-None-Match that is not a valid list is refused: if it matched nothing, the write could destroy
// what it should protect.
func newPrecondition(h http.Header) (p precondition, bad *problem) {
	if lines, given := h["If-Match"]; given {
		p.match, _ = parseTags(lines, false)
	}
	if lines, given := h["If-None-Match"]; given {
		var ok bool
		if p.noMatch, ok = parseTags(lines, true); !ok {
			return p, badRequest("If-None-Match", "is neither * nor a list of entity tags, which have quotes")
		}
	}
	return p, nil
}

func (p precondition) given() bool { return p.match != nil || p.noMatch != nil }

// holds reports whether the precondition holds for the present record.
func (p precondition) holds(found bool, version uint64) bool {
	return p.matched(found, version) && p.unlike(found, version)
}

func (p precondition) matched(found bool, version uint64) bool {
	return p.match == nil || found && p.match.has(version)
}

func (p precondition) unlike(found bool, version uint64) bool {
	return p.noMatch == nil || !found || !p.noMatch.has(version)
}

// cond returns an equal condition of package op, if there is one.
func (p precondition) cond() (cond op.Cond, ok bool) {
	switch {
	case !p.given():
		return op.Cond{}, true
	case p.noMatch == nil && p.match.any:
		return op.Cond{Kind: op.CondPresent}, true
	case p.noMatch == nil && len(p.match.list) == 1:
		return op.Cond{Kind: op.CondVersion, Version: p.match.list[0]}, true
	case p.match == nil && p.noMatch.any:
		return op.Cond{Kind: op.CondAbsent}, true
	}
	return op.Cond{}, false
}

// maxPins is how often to try a write whose precondition has no equal condition.
const maxPins = 16

// conditional makes a write under the precondition of the call. write gets the condition for the
// entry. If there is no equal condition, the precondition is checked here first. Then the condition
// is that the record has not changed since.
func (c *call) conditional(write func(op.Cond) op.Result) (op.Result, *problem) {
	res, p := c.attempt(write)
	if p == nil || p.status != http.StatusPreconditionFailed {
		return res, p
	}
	// The precondition may fail because of an earlier request with the same idempotency key.
	switch kept, ok := c.kept(c.hash().SlotOf(c.key)); {
	case !ok:
		return res, p
	case kept.Err != nil:
		return kept, failure(kept.Err)
	default:
		return resultOf(kept.Results), nil
	}
}

func (c *call) attempt(write func(op.Cond) op.Result) (op.Result, *problem) {
	if cond, ok := c.precondition.cond(); ok {
		res := write(cond)
		switch {
		case res.Err != nil:
			return res, failure(res.Err)
		case res.Unmet && !c.precondition.holds(res.Found, res.Version):
			return res, unmet(res.Found, res.Version)
		}
		return res, nil
	}
	standing := c.do(op.Stat{Key: c.key})
	for range maxPins {
		switch {
		case standing.Err != nil:
			return standing, failure(standing.Err)
		case !c.precondition.holds(standing.Found, standing.Version):
			return standing, unmet(standing.Found, standing.Version)
		}
		pin := op.Cond{Kind: op.CondAbsent}
		if standing.Found {
			pin = op.Cond{Kind: op.CondVersion, Version: standing.Version}
		}
		res := write(pin)
		moved := res.Err == nil && res.Unmet && (res.Found != standing.Found || res.Version != standing.Version)
		switch {
		case res.Err != nil:
			return res, failure(res.Err)
		case !moved:
			return res, nil
		}
		standing = res
	}
	return standing, failure(op.Unavailable("others write the key all the time"))
}
