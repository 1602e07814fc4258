package collection

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// draw draws commands. In sorted sets with one score, it also draws those that go by member.
type draw struct {
	*rand.Rand
	oneScore bool
	step     int // the number of the command: ids of streams grow with it
}

func (d draw) from(list ...string) string { return list[d.IntN(len(list))] }

func (d draw) element() string {
	return d.from("a", "b", "c", "d", "e", "f", "", "aa", "1", "10") + d.from("", "", "x", "y", "z")
}

func (d draw) integer() string {
	return d.from("0", "1", "2", "3", "5", "-1", "-2", "-3", "-100", "100", "x", "1.5", "")
}

func (d draw) score() string {
	return d.from("0", "1", "2", "3", "-1", "1.5", "-2.25", "3e10", "1e300", "1e-7", "0.1", "inf", "-inf", "+inf", "nan", "x", "", "17179869184.5", "1e21", "123456789012345678", "0.00001234", "(1")
}

func (d draw) member() string { return d.from("-", "+", "["+d.element(), "("+d.element(), "x", "") }

// takes reports whether a command can be compared, and lets collections grow.
func (d draw) takes(v *Verb) bool {
	switch {
	case strings.HasPrefix(v.Name, "stream"), strings.HasPrefix(v.Name, "hash|"), v.Name == "httl", v.Name == "hpttl", strings.Contains(v.Name, "rand"), v.Name == "spop", strings.HasSuffix(v.Name, "scan"):
		return false
	case d.oneScore && v.Name == "zincrby", !d.oneScore && strings.Contains(v.Name, "lex"):
		return false
	}
	if v.Type == Stream && !slices.Contains([]string{"xadd", "xreadgroup", "xclaim", "xautoclaim", "xpending", "xinfo|stream"}, v.Name) && d.IntN(3) > 0 {
		return false
	}
	return !v.OnlyRemoves() || d.IntN(4) == 0
}

func (d draw) arguments(v *Verb) (args []string) {
	switch v.Type {
	case Stream:
		return d.ofStream(v)
	case Text:
		return d.ofText(v)
	}
	if table(verbsOf(Hash, endVerbs()))[v.Name] != nil {
		return d.ofFieldEnds(v)
	}
	n := v.least + d.IntN(2)*d.IntN(4)
	if v.most >= 0 {
		n = min(n, v.most)
	}
	if v.Name == "zadd" {
		for range d.IntN(3) {
			args = append(args, d.from("nx", "xx", "gt", "lt", "ch", "CH"))
		}
	}
	for i := range n {
		args = append(args, d.argument(v, i)...)
	}
	return args
}

// argument draws what belongs at the i-th place, now and then something wrong.
func (d draw) argument(v *Verb, i int) []string {
	one := func(s string) []string { return []string{s} }
	byScore := v.Name == "zcount" || strings.HasSuffix(v.Name, "byscore")
	switch {
	case v.Name == "zadd" && d.oneScore:
		return []string{"1", d.element()}
	case v.Name == "zadd":
		return []string{d.score(), d.element()}
	case v.Name == "zincrby" && i == 0:
		return one(d.score())
	case strings.Contains(v.Name, "lex") && i < 2:
		return one(d.member())
	case byScore && i < 2:
		return one(d.from("", "(") + d.score())
	case strings.HasPrefix(v.Name, "z") && strings.Contains(v.Name, "range") && i < 2:
		return one(d.from(d.integer(), d.integer(), d.score()))
	case strings.HasPrefix(v.Name, "z") && strings.Contains(v.Name, "range"):
		option := d.from("limit", "withscores", "rev", "byscore", "x")
		if option == "limit" {
			return []string{option, d.integer(), d.integer()}
		}
		return one(option)
	case v.Name == "hincrbyfloat" && i == 1:
		return one(strings.Replace(d.score(), "1e300", "7", 1))
	case v.Name == "lset" && i == 0:
		return one(d.from("0", "1", "-1", "-3", "100"))
	case v.Name == "linsert" && i == 0:
		return one(d.from("before", "after", "AFTER", "x"))
	case v.Name == "lpos" && i > 0:
		return []string{d.from("rank", "count", "maxlen", "x"), d.integer()}
	case strings.HasSuffix(v.Name, "rank") && i == 1:
		return one(d.from("withscore", "x"))
	case slices.Contains([]string{"lrange", "ltrim", "lpop", "rpop", "zpopmin", "zpopmax"}, v.Name), v.Name == "hincrby" && i == 1, v.Name == "lrem" && i == 0:
		return one(d.integer())
	case v.Name == "lindex":
		return one(d.from("0", "1", "-1", "-3", "100"))
	}
	return one(d.element())
}

// id draws the id of an entry, which may be there. Now and then it is something else.
func (d draw) id() string {
	if d.IntN(12) == 0 {
		return d.from("0", "x", "1-x", "-", "+", "(1", "$", "", "3-*", "007")
	}
	return fmt.Sprint(max(d.step/10-d.IntN(12), 0)) + d.from("-0", "-0", "-1", "-2", "")
}

func (d draw) end() string { return d.from("-", "+", d.id(), d.id(), "("+d.id()) }

func (d draw) group() string { return d.from("g", "g", "g", "h", "i") }

func (d draw) idle() string { return d.from("0", "0", "0", "50000000", "50000000", "-1", "x") }

// trim draws options of XADD and XTRIM.
func (d draw) trim() (args []string) {
	switch d.IntN(4) {
	case 0:
		args = []string{"minid", d.from("=", "~"), d.id()}
	case 1:
		args = []string{d.from("maxlen", "MAXLEN"), d.from("~", "="), fmt.Sprint(d.IntN(60))}
	case 2:
		args = []string{"maxlen", d.from("10", "20", "30", "-1", "x")}
	default:
		args = []string{"minid", d.id()}
	}
	if d.IntN(6) == 0 {
		args = append(args, "limit", d.from("0", "1", "100", "-1", "x"))
	}
	return args
}

// ofStream draws the arguments of a command on a stream.
func (d draw) ofStream(v *Verb) (args []string) {
	some := func(n int, each func() string) {
		for range 1 + d.IntN(n) {
			args = append(args, each())
		}
	}
	maybe := func(more ...string) {
		if d.IntN(3) == 0 {
			args = append(args, more...)
		}
	}
	switch v.Name {
	case "xadd":
		if d.IntN(8) == 0 {
			args = d.trim()
		}
		if d.IntN(8) == 0 {
			args = append(args, "nomkstream")
		}
		args = append(args, d.from(fmt.Sprint(d.step/10, "-*"), fmt.Sprint(d.step/10, "-*"), d.id()))
		some(2, d.element)
		some(2, d.element)
	case "xrange", "xrevrange":
		args = []string{d.end(), d.end()}
		maybe(d.from("count", "count", "x"), d.integer())
	case "xdel":
		some(4, d.id)
	case "xtrim":
		args = d.trim()
	case "xsetid":
		args = []string{d.id()}
		maybe("entriesadded", d.integer())
		maybe("maxdeletedid", d.id())
	case "xread":
		args = []string{d.id()}
		maybe(d.integer())
	case "xinfo|stream":
		maybe("full")
		maybe("count", d.integer())
	case "xinfo|consumers", "xgroup|destroy":
		args = []string{d.group()}
	case "xgroup|create", "xgroup|setid":
		args = []string{d.group(), d.from("$", "0", d.id())}
		maybe(d.from("mkstream", "mkstream", "x"))
		maybe("entriesread", d.integer())
	case "xgroup|createconsumer", "xgroup|delconsumer":
		args = []string{d.group(), d.from("a", "b", "c")}
	case "xreadgroup":
		args = []string{d.group(), d.from("a", "b", "c"), d.from(">", ">", ">", "0", d.id())}
		if d.IntN(3) > 0 {
			args = append(args, d.from("1", "2", "3", d.integer()))
			maybe("noack")
		}
	case "xack":
		args = []string{d.group()}
		some(4, d.id)
	case "xpending":
		args = []string{d.group()}
		maybe("idle", d.idle())
		if len(args) > 1 || d.IntN(3) > 0 {
			args = append(args, d.from("-", d.end()), d.from("+", d.end()), d.from("10", d.integer()))
			maybe(d.from("a", "b", "c"))
		}
	case "xclaim":
		args = []string{d.group(), d.from("a", "b", "c"), d.idle()}
		some(4, d.id)
		maybe("idle", d.from("100000000", "100000000", "x"))
		maybe("retrycount", d.from("0", "7", d.integer()))
		maybe(d.from("force", "force", "justid", "x"))
		maybe("lastid", d.id())
	case "xautoclaim":
		args = []string{d.group(), d.from("a", "b", "c"), d.idle(), d.from("-", d.end())}
		maybe("count", d.from("1", "2", "3", d.integer()))
		maybe("justid")
	}
	return args
}

// ofText draws the arguments of a command on a string.
func (d draw) ofText(v *Verb) (args []string) {
	switch v.Name {
	case "bitcount", "bitpos":
		if v.Name == "bitpos" {
			args = []string{d.from("0", "0", "0", "1", "1", "1", "2", "x")}
		}
		place := func() string { return fmt.Sprint(d.IntN(90) - 30) }
		if d.IntN(3) > 0 {
			args = append(args, place(), place())
		}
		if len(args) > 1 && d.IntN(2) > 0 {
			args = append(args, d.from("bit", "BIT", "byte", "x"))
		}
	case "bitfield", "bitfield_ro":
		for range d.IntN(5) {
			kind := d.from("i", "u") + fmt.Sprint(1+d.IntN(63))
			number := fmt.Sprint(int64(d.Uint64()) >> d.IntN(64))
			if d.IntN(10) == 0 {
				kind, number = d.from("i64", "i64", "u64", "i0", "f8", "u", ""), d.from("9223372036854775807", "-9223372036854775808", "x")
			}
			at := d.from("", "", "#") + fmt.Sprint(d.IntN(12)*d.IntN(12))
			if d.IntN(40) == 0 {
				at = d.from("-1", "x", "4294967296", "#4294967296", "#", "")
			}
			switch command := d.from("get", "set", "incrby", "incrby", "OVERFLOW"); {
			case command == "get" || v.Name == "bitfield_ro" && d.IntN(20) > 0:
				args = append(args, "get", kind, at)
			case command == "OVERFLOW":
				args = append(args, command, d.from("wrap", "SAT", "sat", "fail", "fail", "x"))
			default:
				args = append(args, command, kind, at, number)
			}
		}
	case "pfadd":
		n, different := d.IntN(30), 100_000
		if d.IntN(3) == 0 { // which it has seen, mostly
			n, different = d.IntN(3), 10
		}
		for range n {
			args = append(args, strings.Repeat("e", d.IntN(9))+fmt.Sprint(d.IntN(different)))
		}
	}
	return args
}

// ofFieldEnds draws the arguments of a command on the deadlines of fields. These are in a far future, so that the answers do not depend
// on the time.
func (d draw) ofFieldEnds(v *Verb) (args []string) {
	if strings.Contains(v.Name, "expire") && !strings.HasSuffix(v.Name, "time") {
		time := d.from("0", "0", "x", "-1", "99999999999999999")
		if strings.HasSuffix(v.Name, "at") && d.IntN(8) > 0 {
			time = fmt.Sprint(4_200_000_000 + d.IntN(9))
			if v.Name == "hpexpireat" {
				time += "000"
			}
		}
		args = append(args, time)
		if d.IntN(2) > 0 {
			args = append(args, d.from("nx", "XX", "gt", "lt"))
		}
	}
	n := 1 + d.IntN(4)
	args = append(args, d.from("fields", "fields", "fields", "FIELDS", "fields", "x"), fmt.Sprint(n))
	if d.IntN(12) == 0 {
		args[len(args)-1] = d.from("0", "x", "2")
	}
	for range n {
		args = append(args, d.element())
	}
	return args
}
