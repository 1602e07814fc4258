package script

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// echo answers the words of a command, or fails if the first is "fail", or ends the run
// if it is "end".
type echo struct {
	plainHost
	calls int
}

var errEnded = errors.New("the host is gone")

func (e *echo) Call(args [][]byte, _ int) ([]byte, error) {
	e.calls++
	switch string(args[0]) {
	case "fail":
		return []byte("-ERR failed\r\n"), nil
	case "end":
		return nil, errEnded
	}
	words := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, a := range args {
		words = fmt.Appendf(words, "$%d\r\n%s\r\n", len(a), a)
	}
	return words, nil
}

// run compiles and runs a script.
func run(t testing.TB, p *Pool, text string, in Invocation) (Value, error) {
	t.Helper()
	s, err := compile(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return p.Run(t.Context(), s, in, &echo{})
}

// TestAnswers has what the comparison with a Redis server, in integration/redis, has
// not: what the host sees, and answers of other types.
func TestAnswers(t *testing.T) {
	t.Parallel()
	p := NewPool()
	in := Invocation{Keys: [][]byte{[]byte("k")}, Args: [][]byte{[]byte("a"), []byte("b")}}
	for text, want := range map[string]Value{
		`return redis.call("x", 1, 1.5, 1e20, "s", KEYS[1], ARGV[2])`: Array{"x", "1", "1.5", "1e+20", "s", "k", "b"},
		`return {#KEYS, #ARGV}`:                                              Array{int64(1), int64(2)},
		`return {1, {2, {ok="z"}}, {err="E y"}}`:                             Array{int64(1), Array{int64(2), Status("z")}, Failure("E y")},
		`return {map={a=1}}`:                                                 Map{{"a", int64(1)}},
		`return {set={a=true}}`:                                              Set{"a"},
		`return {double=0.5}`:                                                Double(0.5),
		`return false`:                                                       nil,
		`redis.setresp(3) return {true, false}`:                              Array{true, false},
		`return redis.pcall("fail")`:                                         Failure("ERR failed"),
		`math.randomseed(7) return math.random(100)`:                         int64(27), // as in Redis
		`return {pcall(redis.call, "fail")}`:                                 Array{nil, "ERR failed"},
		`goto done do return 1 end ::done::`:                                 nil,
		"#!lua flags=no-writes\nreturn 7":                                    int64(7),
		`return tostring(cjson.null)`:                                        "userdata: (nil)",
		`local t = {} for i = 1, 3 do t[i] = {i} end return cjson.encode(t)`: "[[1],[2],[3]]",
	} {
		if got, err := run(t, p, text, in); err != nil || fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", want) {
			t.Errorf("%s: %#v, %v; want %#v", text, got, err, want)
		}
	}
}

// TestErrorsNameTheirPlace, in a script of many lines.
func TestErrorsNameTheirPlace(t *testing.T) {
	t.Parallel()
	p := NewPool()
	for text, want := range map[string]string{
		"\n\nlocal x\nreturn x.y":                      "ERR user_script:4: attempt to index ",
		"local function f()\n error('boom')\nend\nf()": "ERR user_script:2: boom ",
		"return\nredis.call('fail')":                   "ERR failed ",
	} {
		got, err := run(t, p, text, Invocation{})
		text, failed := got.(Failure)
		if err != nil || !failed || !strings.HasPrefix(string(text), want) || !strings.HasSuffix(string(text), ".") || !strings.Contains(string(text), ", on @user_script:") {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
	}
}

func TestWhatIsNoScriptIsRefused(t *testing.T) {
	t.Parallel()
	const compiling = "ERR Error compiling script (new function): "
	for text, want := range map[string]string{
		"return 1 +\n":                   compiling + "user_script:2: syntax error near '<eof>'",
		"return x y":                     compiling + "user_script:1: syntax error near 'y'",
		`return "abc`:                    compiling + "user_script:1: unterminated string near '<eof>'",
		"goto nowhere":                   compiling + "user_script:1: no visible label",
		strings.Repeat("x", MaxSource+1): compiling + "it has 1048577 bytes; the limit is 1048576",
		strings.Repeat("(", 20000):       compiling,
		strings.Repeat("do ", 1000) + strings.Repeat("end ", 1000): compiling + "user_script:1: function has more than 500 nested blocks",
		"return " + strings.Repeat("not ", 10000) + "1":            compiling + "user_script:1: chunk has too many syntax levels",
		"return 1" + strings.Repeat("+x", 10000):                   compiling + "user_script:1: chunk has too many syntax levels",
		"break":                                                    compiling + "user_script:1: no loop to break",
		"#!lua name=x\nreturn 1":                                   "ERR Unknown lua shebang option: name=x",
		"#!lua flags=odd\nreturn 1":                                "ERR Unexpected flag in script shebang: odd",
		"#!js\nreturn 1":                                           "ERR Unexpected engine in script shebang: js",
	} {
		if _, err := compile(text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.40q: %v, want %s…", text, err, want)
		}
	}
}

// TestTheHostCanEndARun, which then cannot go on by catching the error.
func TestTheHostCanEndARun(t *testing.T) {
	t.Parallel()
	s, err := compile(`pcall(redis.call, "end") redis.call("more") return 1`)
	if err != nil {
		t.Fatal(err)
	}
	host := &echo{}
	if _, err := NewPool().Run(t.Context(), s, Invocation{}, host); err != errEnded || host.calls != 1 {
		t.Errorf("%v after %d calls, want %v after one", err, host.calls, errEnded)
	}
}

// TestARunEndsWithItsContext, while it runs and while it waits for a machine.
func TestARunEndsWithItsContext(t *testing.T) {
	t.Parallel()
	p := NewPool()
	s, err := compile(`while true do end`)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.Run(ctx, s, Invocation{}, &echo{}); !errors.Is(err, context.Canceled) {
		t.Errorf("a run whose context has ended: %v", err)
	}
	p.running = make(places)
	if _, err := p.Run(ctx, s, Invocation{}, &echo{}); !errors.Is(err, context.Canceled) {
		t.Errorf("one that waits for its place: %v", err)
	}
}

// TestScriptsShareMemory: what many take together is bounded too, and is given back.
func TestScriptsShareMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, shareMemory)
}

func shareMemory(t *testing.T) {
	p := NewPool()
	p.Share(5<<20, func(int64) {})
	hold, err := compile(`local s = string.rep("x", 3e6) redis.call("begin") return #s`)
	if err != nil {
		t.Fatal(err)
	}
	first := begins{turns: make(chan struct{})}
	done := make(chan error)
	go func() {
		_, err := p.Run(t.Context(), hold, Invocation{}, first)
		done <- err
	}()
	<-first.turns
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := p.Run(ctx, hold, Invocation{}, first); !errors.Is(err, ErrBusy) {
		t.Errorf("a script whose time ends while it waits: %v, want %v", err, ErrBusy)
	}
	go func() {
		_, err := run(t, p, `return #string.rep("x", 3e6)`, Invocation{})
		done <- err
	}()
	synctest.Wait()
	if _, err := run(t, p, `return 1`, Invocation{}); err != nil {
		t.Errorf("a small script meanwhile: %v", err)
	}
	first.turns <- struct{}{}
	if err := errors.Join(<-done, <-done); err != nil {
		t.Errorf("the first script, and one that has waited for it: %v", err)
	}
	if left := p.shared.left.Load(); left != 5<<20/4 || len(p.shared.large) > 0 {
		t.Errorf("%d bytes are left, want all", left)
	}
}

// TestScriptsTakeTurns: one that never ends does not hold up another.
func TestScriptsTakeTurns(t *testing.T) {
	t.Parallel()
	p := NewPool()
	p.turns, p.steps = make(places, 1), 1<<60
	endless, err := compile(`redis.call("begin") while true do end`)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // for a test that fails
	defer cancel()
	var wg sync.WaitGroup
	for range 3 {
		begun := begins{turns: make(chan struct{})}
		wg.Go(func() {
			if _, err := p.Run(ctx, endless, Invocation{}, begun); !errors.Is(err, context.Canceled) {
				t.Errorf("the endless one: %v", err)
			}
		})
		<-begun.turns
		begun.turns <- struct{}{}
	}
	for range 10 {
		if answer, err := run(t, p, `return redis.call("x")`, Invocation{}); err != nil {
			t.Errorf("%v, %v", answer, err)
		}
	}
	cancel()
	wg.Wait()
}

// TestMeterEndsAScript, and lets no other one begin. It gets the time of all turns.
func TestMeterEndsAScript(t *testing.T) {
	t.Parallel()
	var used time.Duration
	errOver := errors.New("over")
	meter := func(d time.Duration) error {
		if used += d; used > 2*slice {
			return errOver
		}
		return nil
	}
	p := NewPool()
	if _, err := run(t, p, `while true do pcall(error) end`, Invocation{Meter: meter}); err != errOver {
		t.Errorf("an endless script: %v", err)
	}
	before := used
	if _, err := run(t, p, `return 1`, Invocation{Meter: meter}); err != errOver || used != before {
		t.Errorf("the next one: %v, after %v", err, used-before)
	}
	if _, err := p.Compile(t.Context(), `return 1`, meter); err != errOver {
		t.Errorf("compiling: %v", err)
	}
	if got, err := run(t, p, `return 1`, Invocation{}); err != nil || got != int64(1) {
		t.Errorf("somebody else's: %v, %v", got, err)
	}
}

// begins tells of a command, and answers once it is told to.
type begins struct {
	plainHost
	turns chan struct{}
}

func (b begins) Call([][]byte, int) ([]byte, error) {
	b.turns <- struct{}{}
	<-b.turns
	return []byte("_\r\n"), nil
}

// BenchmarkLock is the script that gives a lock back, on a host that answers at once.
func BenchmarkLock(b *testing.B) {
	s, err := compile(`if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end`)
	if err != nil {
		b.Fatal(err)
	}
	p, in := NewPool(), Invocation{Keys: [][]byte{[]byte("lock")}, Args: [][]byte{[]byte("token")}}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := p.Run(b.Context(), s, in, constant{reply: "$5\r\ntoken\r\n"}); err != nil {
			b.Fatal(err)
		}
	}
}

type constant struct {
	plainHost
	reply string
}

func (c constant) Call([][]byte, int) ([]byte, error) { return []byte(c.reply), nil }

// TestLongInstructionsCountManySteps, so that the run looks at its deadline after each of them.
func TestLongInstructionsCountManySteps(t *testing.T) {
	t.Parallel()
	p := NewPool()
	p.steps = 200_000
	const setup = `local a, b, holes = string.rep("1", 1e6), string.rep("1", 1e6), {unpack({}, 1, 7000)} local t, x = {[a] = 1} `
	for _, body := range []string{
		`x = a < b`, `x = a == b`, `x = a + 1`, `x = t[b]`, `x = a .. b`, `tonumber(a, 2)`, `next(holes)`, `collectgarbage()`,
		`pcall(cjson.decode, a)`, `string.find("", a)`, `string.match("", a)`, `pcall(struct.unpack, "s", a)`,
	} {
		if answer, err := run(t, p, setup+"for i = 1, 2000 do "+body+" end", Invocation{}); !errors.Is(err, errSteps) {
			t.Errorf("%s: %v, %v; want %v", body, answer, err, errSteps)
		}
	}
}

// TestEscapedTextsTakeTheirOwnMemory: a document of many texts with escapes fits.
func TestEscapedTextsTakeTheirOwnMemory(t *testing.T) {
	t.Parallel()
	got, err := run(t, NewPool(), `return #cjson.decode("[" .. string.rep('"a\\nb",', 20000) .. "1]")`, Invocation{})
	if got != int64(20001) || err != nil {
		t.Errorf("%v, %v; want 20001 items", got, err)
	}
}

// plainHost permits all commands, has no long lists, and counts no memory.
type plainHost struct{}

func (plainHost) Permits([][]byte) (bool, error) { return true, nil }
func (plainHost) Adopt(int) bool                 { return false }
func (plainHost) Missing() int                   { return 0 }
func (plainHost) NextPart() ([]byte, error)      { return nil, nil }
func (plainHost) Lend(int) bool                  { return false }
