package collection

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// stored is a collection that is encoded after each command, as in a record.
type stored struct {
	kind      Type
	compact   bool
	anyLayout bool
	root      []byte
	pages     memory
	reader    InlineReader
}

func (s *stored) size() int {
	n := len(s.root)
	for _, page := range s.pages {
		n += len(page) + 80 // for its record
	}
	return n
}

func (s *stored) inlined() bool { return tree.Open(s.root, s.pages).Inline() != nil }

func (s *stored) compareInlineRead(t *testing.T, verb *Verb, args [][]byte, want Answer) {
	t.Helper()
	got := Answer{Number: 7, Found: true} // of an earlier command
	answered := s.reader.Read(verb, s.root, args, &got)
	if answered != (s.inlined() && len(args) <= inlineReadFields && slices.Contains([]string{"hget", "hmget", "hexists", "sismember", "zscore"}, verb.Name)) {
		t.Fatalf("%s %q: answered is %v", verb.Name, args, answered)
	}
	if !want.Found {
		want.Value = nil
	}
	if answered && !reflect.DeepEqual(got, want) {
		t.Fatalf("%s %q: got %+v, want %+v", verb.Name, args, got, want)
	}
}

// do also checks that a command leaves its input alone, and that an inline collection grows by no more than it has announced.
func (s *stored) do(t *testing.T, now int64, words [][]byte) (answer Answer, changed bool) {
	t.Helper()
	verb, args := Find(words[0]), words[1:]
	c := &Call{Tree: tree.Open(s.root, s.pages), Type: s.kind, Seed: uint64(now), Now: now}
	c.LikeRedis, c.DensePages, c.Routine, c.Compact, c.AnyLayout = true, true, true, s.compact, s.anyLayout
	before, wasInline, most := bytes.Clone(s.root), c.inlined(), s.size()
	if !verb.OnlyRemoves() {
		most += verb.Grows(c, args) + 2*len(bytes.Join(args, nil)) + 64*len(args)
	}
	answer, changed = verb.Do(c, args)
	s.compareInlineRead(t, verb, args, answer)
	if !bytes.Equal(s.root, before) {
		t.Fatalf("%q has changed the stored root", words)
	}
	switch {
	case c.Len() == 0:
		s.root = nil
	case changed:
		s.root = c.AppendTo(nil)
	}
	if wasInline && s.size() > most {
		t.Fatalf("%q: %d bytes; want at most %d", words, s.size(), most)
	}
	return answer, changed
}

// inlineCommands have these placeholders: @ is a name, $ a value, ^ a score, and % a small number.
var inlineCommands = map[Type]string{
	Hash: "hset @ $ @ $ @ $ @ $ @ $ @ $,hset @ $,hsetnx @ $,hincrby @ %,hincrbyfloat @ 0.5,hdel @ @,hget @,hmget @ @,hexists @,hstrlen @,hlen,hgetall,hkeys," +
		"hvals,hpttl fields 1 @,hpersist fields 1 @,hexpire 0 fields 1 @,hash|ends,hscan 0 9,hscan 2000000000 9,hrandfield % withvalues,hrandfield",
	Set: "sadd @ @ @ @ @ @ @ @ @,sadd @,srem @ @,scard,sismember @,smismember @ @,smembers,sscan 0 9,sscan 2000000000 9,srandmember %,spop",
	Sorted: "zadd ^ @ ^ @ ^ @ ^ @,zadd gt ch ^ @ ^ @,zadd xx ^ @,zadd 1 @ 1 @,zincrby ^ @,zrem @ @,zcard,zscore @,zmscore @ @,zrank @ withscore," +
		"zrevrank @,zpopmin,zpopmax 2,zrange 0 -1 withscores,zrevrange % %,zrangebyscore ^ ^ limit 1 9,zcount (^ ^,zrangebylex [@ (@,zlexcount - [@," +
		"zremrangebyrank 2 3,zremrangebyscore 2 2,zscan 0 9,zscan 2000000000 9,zrandmember % withscores",
	List: "rpush $ @ @ @,lpush @ @ $,rpushx $,lpop,rpop,lpop 2,rpop 0,llen,lindex %,lrange % %,lrange 0 -1,lset % $,lrem % @,lrem 1 $,ltrim 1 -2," +
		"lpos @ rank -1 count 0,lpos @",
}

// lastInlineCommands end the inline format at once.
var lastInlineCommands = map[Type]string{
	Hash:   "hpexpire 40 fields 2 @ @",
	Set:    "sadd " + strings.Repeat("m", smallElement+1),
	Sorted: "zadd" + strings.Repeat(" ^ @", maxInlineArguments),
	List:   "linsert after @ $",
}

// inlineDraw draws elements with some number of different names.
type inlineDraw struct {
	draw
	names   int
	pattern string // of a name
}

func (d inlineDraw) name() string { return fmt.Sprintf(d.pattern, d.IntN(d.names)-3) }

func (d inlineDraw) command(text string) [][]byte {
	var words [][]byte
	for word := range strings.FieldsSeq(text) {
		switch head := word[:len(word)-1]; word[len(word)-1] {
		case '@':
			word = head + d.name()
		case '$':
			word = d.from("", "-0", "007", "+1", d.name(), d.name(), fmt.Sprint(int64(d.Uint64())>>d.IntN(64)))
		case '^':
			word = head + d.from("1", "2", "-0", d.score(), fmt.Sprint(d.IntN(100)), fmt.Sprint(int64(d.Uint64())>>d.IntN(64)))
		case '%':
			word = fmt.Sprint(d.IntN(17) - 8)
		}
		words = append(words, []byte(word))
	}
	return words
}

func TestInlineCollectionsAnswerAsPairsDo(t *testing.T) {
	t.Parallel()
	for kind, list := range inlineCommands {
		commands := append(strings.Split(list, ","), "any|page")
		stayedInline := 0
		for seed := range uint64(12) {
			d := inlineDraw{draw: draw{Rand: rand.New(rand.NewPCG(seed, uint64(kind)))}}
			d.names, d.pattern = []int{6, 60, 900}[seed%3], []string{"%d", "m%d", "%d000000001", "%064d"}[seed%4]
			pairs := &stored{kind: kind, pages: memory{}}
			inline := &stored{kind: kind, pages: memory{}, compact: true, anyLayout: seed >= 6}
			cursor := []byte{}
			for now := range int64(700) {
				text := d.from(commands...)
				if d.names > 100 && d.IntN(4) == 0 {
					text = commands[0]
				}
				if now > 600 && now%20 == 0 {
					text = lastInlineCommands[kind]
				}
				words := d.command(text)
				if text == "any|page" {
					words = append(words, cursor, []byte("3"))
				}
				answer := compareInline(t, inline, pairs, now+1, words)
				if text == "any|page" {
					_, cursor, _ = Contents(answer.Value)
				}
				if inline.inlined() {
					stayedInline++
				}
			}
		}
		if stayedInline < 3000 || stayedInline > 8000 {
			t.Errorf("%s: inline after %d of 8400 commands; want both formats tested", kind, stayedInline)
		}
	}
}

// compareInline does a command in both formats. Random choices differ, so it only checks that the chosen elements exist.
func compareInline(t *testing.T, inline, pairs *stored, now int64, words [][]byte) Answer {
	t.Helper()
	got, changed := inline.do(t, now, words)
	name := string(words[0])
	if name == "spop" {
		removed, _ := pairs.do(t, now, [][]byte{[]byte("srem"), got.Value})
		if got.Found != (removed.Number == 1) {
			t.Fatalf("spop: %+v, which is no member", got)
		}
		return got
	}
	want, wantChanged := pairs.do(t, now, words)
	if strings.Contains(name, "rand") && got.Found == want.Found && len(got.List) == len(want.List) {
		checkChosen(t, pairs, now, got)
		return got
	}
	if fmt.Sprintf("%q", render(got)) != fmt.Sprintf("%q", render(want)) || got.Number != want.Number || changed != wantChanged {
		t.Fatalf("command %d, %.40q: %q, changed %v; want %q, %v", now, words, render(got), changed, render(want), wantChanged)
	}
	return got
}

func checkChosen(t *testing.T, s *stored, now int64, chosen Answer) {
	t.Helper()
	read, width := []byte(map[Type]string{Hash: "hget", Set: "sismember", Sorted: "zscore"}[s.kind]), 2
	if chosen.Found {
		chosen.List = [][]byte{chosen.Value}
	}
	if chosen.Found || s.kind == Set {
		width = 1
	}
	for element := range slices.Chunk(chosen.List, width) {
		a, _ := s.do(t, now, [][]byte{read, element[0]})
		if !a.Found && a.Number == 0 || width == 2 && !bytes.Equal(a.Value, element[1]) {
			t.Fatalf("%q was chosen; the %s has %+v", element, s.kind, a)
		}
	}
}

func TestCollectionsAreInlineUpToTheBoundsOfRedis(t *testing.T) {
	t.Parallel()
	for command, most := range map[string]int{
		"hset f# v": smallHash, "sadd m#": smallSet, "sadd #": smallNumbers, "zadd 1 m#": smallSet, "lpush #": maxInlineList,
		"hset # " + strings.Repeat("v", 61): maxInlineHashBytes / 64, "rpush " + strings.Repeat("v", 63): maxInlineListBytes/64 - 1,
	} {
		kind := Find(bytes.Fields([]byte(command))[0]).Type
		inline, pairs := &stored{kind: kind, pages: memory{}, compact: true}, &stored{kind: kind, pages: memory{}}
		for n := 1; n <= most+2; n++ {
			compareInline(t, inline, pairs, 1, bytes.Fields([]byte(strings.ReplaceAll(command, "#", fmt.Sprint(n+10)))))
			if inline.inlined() != (n <= most) {
				t.Fatalf("%s: inline is %v with %d elements; want it up to %d", command, inline.inlined(), n, most)
			}
		}
		compareInline(t, inline, pairs, 1, [][]byte{[]byte("any|page"), nil, []byte("1000")})
	}
}

func TestCellsKeepIntegersOfEachLength(t *testing.T) {
	t.Parallel()
	c := &Call{Tree: tree.New(memory{})}
	for shift := range 64 {
		for _, n := range []int64{math.MaxInt64 >> shift, math.MaxInt64>>shift + 1, math.MinInt64 >> shift, math.MinInt64>>shift - 1} {
			text := strconv.AppendInt(nil, n, 10)
			encoded := cell(appendTextCell(nil, text))
			if got := c.textOf(encoded); !bytes.Equal(got, text) || !encoded.isInteger() || cellSize(encoded[0]) != len(encoded) {
				t.Errorf("%s is stored as %x, and read as %s", text, encoded, got)
			}
		}
	}
}

func TestDamagedInlineBytesCauseNoPanic(t *testing.T) {
	t.Parallel()
	d := inlineDraw{draw{Rand: rand.New(rand.NewPCG(1, 2))}, 6, "%d"}
	for kind, list := range inlineCommands {
		for _, text := range append(strings.Split(list, ","), "any|page e 9", lastInlineCommands[kind][:min(70, len(lastInlineCommands[kind]))]) {
			for range 100 {
				root := []byte{0, byte(d.IntN(9))}
				for range d.IntN(12) {
					root = append(root, []byte{0, 1, gapTag, scoreTag, 0x82, byte(d.IntN(256))}[d.IntN(6)])
				}
				words := d.command(text)
				c := &Call{Tree: tree.Open(root, memory{}), Type: kind, LikeRedis: true, Compact: true}
				Find(words[0]).Do(c, words[1:])
				if c.Len() < 0 {
					t.Fatalf("%q on %x leaves %d elements", words, root, c.Len())
				}
			}
		}
	}
}
