package collection

import (
	"strings"

	"github.com/ringraft/ringraft/internal/redis/number"
)

// claim is what XCLAIM and XAUTOCLAIM do with pending entries.
type claim struct {
	idle   int64 // they must be pending for so long
	since  func(now int64) int64
	times  int64 // unknown: one more
	force  bool  // also those that are not pending
	onlyID bool
	last   entryID // of the group, if that was less
}

func errIdle(name string) error {
	return refusal("Invalid min-idle-time argument for " + name)
}

func parseClaim(args [][]byte) (do[stream], error) {
	k, ids, wrong := parseClaimOptions(args[2:])
	return func(s stream) {
		g, found := s.group(args[0])
		switch {
		case !found:
			s.fail(s.errNoKeyOrGroup(args[0]))
			return
		case wrong != nil:
			s.fail(wrong)
			return
		}
		if k.last.compare(g.last) > 0 {
			g.last = k.last
			s.setGroup(g)
		}
		x, _ := s.consumer(g, args[1])
		var out nested
		n := 0
		for _, id := range ids {
			if s.endsAnswer(out) {
				break
			}
			if s.claim(g, &x, id, k, &out) {
				n++
			}
		}
		s.setConsumer(x)
		s.nested(listOf(n, out))
	}, nil
}

func parseClaimOptions(args [][]byte) (k claim, ids []entryID, err error) {
	k = claim{times: unknown, since: func(now int64) int64 { return now }}
	var ok bool
	if k.idle, ok = number.ParseInteger(args[0]); !ok {
		return k, nil, errIdle("XCLAIM")
	}
	for args = args[1:]; len(args) > 0; args = args[1:] {
		id, err := parseID(args[0], 0)
		if err != nil {
			break
		}
		ids = append(ids, id)
	}
	for ; len(args) > 0; args = args[1:] {
		option := lower(args[0])
		switch option {
		case "force":
			k.force = true
			continue
		case "justid":
			k.onlyID = true
			continue
		}
		if len(args) < 2 {
			return k, nil, refusalf("Unrecognized XCLAIM option '%s'", args[0])
		}
		n, ok := number.ParseInteger(args[1])
		switch option {
		case "idle":
			k.since = func(now int64) int64 { return now - n }
		case "time":
			k.since = func(int64) int64 { return n }
		case "retrycount":
			k.times = max(n, unknown)
		case "lastid":
			if k.last, err = parseID(args[1], 0); err != nil {
				return k, nil, err
			}
			ok = true
		default:
			return k, nil, refusalf("Unrecognized XCLAIM option '%s'", args[0])
		}
		if !ok {
			return k, nil, refusalf("Invalid %s option argument for XCLAIM", strings.ToUpper(option))
		}
		args = args[1:]
	}
	return k, ids, nil
}

// claim gives a pending entry to a consumer. One that is deleted is pending no longer.
func (s stream) claim(g group, x *consumer, id entryID, k claim, out *nested) (claimed bool) {
	p, found := s.pending(g, id)
	fields, there := s.entry(id)
	switch {
	case !there:
		s.removePending(g, id)
		return false
	case !found && !k.force, found && k.idle > 0 && s.Now-p.since < k.idle:
		return false
	case !found:
		p.times = 1
	}
	before := p.consumer
	p.consumer = x.number
	p.since = s.Now
	if since := k.since(s.wallNow()); within(since, s.wallNow()) {
		p.since = since - s.WallOffset
	}
	if k.times != unknown {
		p.times = k.times
	} else if !k.onlyID {
		p.times++
	}
	s.setPending(g, p, before)
	x.active = s.Now
	if k.onlyID {
		out.id(id)
	} else {
		s.appendEntry(out, id, fields)
	}
	return true
}

var errClaimCount = refusal("COUNT must be > 0")

// looksPerClaim is how many pending entries XAUTOCLAIM looks at for each that it may claim.
const looksPerClaim = 10

func parseClaimAny(args [][]byte) (do[stream], error) {
	k := claim{times: unknown, since: func(now int64) int64 { return now }}
	var ok bool
	if k.idle, ok = number.ParseInteger(args[2]); !ok {
		return nil, errIdle("XAUTOCLAIM")
	}
	first, err := parseStart(args[3])
	if err != nil {
		return nil, err
	}
	count := int64(100)
	for rest := args[4:]; len(rest) > 0; rest = rest[1:] {
		switch option := lower(rest[0]); {
		case option == "count" && len(rest) > 1:
			if count, ok = number.ParseInteger(rest[1]); !ok || count < 1 || count > maxClaimCount {
				return nil, errClaimCount
			}
			rest = rest[1:]
		case option == "justid":
			k.onlyID = true
		default:
			return nil, ErrSyntax
		}
	}
	return func(s stream) {
		if g, ok := s.groupOr(args[0], s.errNoKeyOrGroup); ok {
			s.claimAny(g, args[1], first, int(min(count, int64(s.Len()))), k)
		}
	}, nil
}

// maxClaimCount is the greatest number that Redis takes.
const maxClaimCount = 1<<63/16 - 1

// claimAny claims up to count entries, and answers with where to go on, with what it has claimed, and with what was deleted.
func (s stream) claimAny(g group, name []byte, first entryID, count int, k claim) {
	x, _ := s.consumer(g, name)
	from, to := s.pendingFrom('p', g.number, first)
	ids := s.pendingIDs(from, min(to, from+looksPerClaim*count+1)) // one more than it looks at
	var claimed, deleted nested
	n, gone, next := 0, 0, entryID{}
	for i, id := range ids {
		if n+gone == count || i == looksPerClaim*count || len(claimed) > answerSize {
			next = id
			break
		}
		if _, there := s.entry(id); !there {
			deleted.id(id)
			gone++
		}
		if s.claim(g, &x, id, k, &claimed) {
			n++
		}
	}
	s.setConsumer(x)
	var out nested
	out.list(3)
	out.id(next)
	out.list(n)
	out.parts(claimed)
	out.list(gone)
	out.parts(deleted)
	s.nested(out)
}
