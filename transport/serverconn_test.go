package transport

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
)

// A bad request costs its sender an error and nobody the connection.
func TestBadRequestIsAnswered(t *testing.T) {
	t.Parallel()
	_, addr := serveTCP(t, ServerConfig{Handler: echo})
	neighbour := dialConn(t, addr, ConnConfig{})
	body := func(b ...byte) []byte {
		f := append(begin(nil), b...)
		seal(f, kindRequest, 77)
		return f
	}
	ask := func(level byte, operation ...byte) []byte {
		return body(append([]byte{0x94, 0, level, 0, 0x94, 0, 0, 0}, operation...)...)
	}
	for _, tc := range []struct {
		name  string
		frame []byte
		field string
	}{
		{"empty body", body(), "request"},
		{"no array", body(0x01), "request"},
		{"unknown level", ask(9, 0x92, 1, 0xa1, 'k'), "request"},
		{"unknown code", ask(0, 0x91, 0x7f), "code"},
		{"code over a byte", ask(0, 0x91, 0xcd, 0xff, 0xff), "code"},
		{"too few fields", ask(0, 0x91, 1), "request"},
		{"truncated key", ask(0, 0x92, 1, 0xc4, 0xff, 'k'), "request"},
		{"key length of 4 GiB", ask(0, 0x92, 1, 0xc6, 0xff, 0xff, 0xff, 0xff), "request"},
		{"bytes behind the request", ask(0, 0x92, 1, 0xa1, 'k', 0), "request"},
		{"garbage", body(bytes.Repeat([]byte{0xdd}, 300)...), "request"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := rawTCP(t, addr)
			c.send(append(tc.frame, request(78, get("next"))...))
			id, res := c.receive(kindResponse)
			if id != 77 || !errors.Is(res.Err, op.ErrRefused) || res.Err.Field != tc.field {
				t.Errorf("answer to %d: %+v, want a refusal of 77 that names %s", id, res.Err, tc.field)
			}
			if id, res = c.receive(kindResponse); id != 78 || string(res.Value) != "next" {
				t.Errorf("the request behind it: id %d, result %+v", id, res)
			}
			wantEcho(t, neighbour, "neighbour")
		})
	}
}

// A node talks to clients whose versions meet its own, in the newest that both speak. Clients from
// before there were ranges name one version.
func TestVersionsThatMeetAreTaken(t *testing.T) {
	t.Parallel()
	_, addr := serveTCP(t, ServerConfig{Handler: echo})
	for _, tc := range []struct{ newest, older byte }{{1, 0}, {2, 1}, {99, 99}} {
		c := rawTCP(t, addr)
		c.send(resealed(request(5, get("k")), func(f []byte) { f[4], f[6] = tc.newest, tc.older }))
		f, err := c.in.next()
		if err != nil || f.kind != kindResponse || f.id != 5 {
			t.Errorf("version %d and %d older ones: frame of type %d, err %v; want a response", tc.newest, tc.older, f.kind, err)
		}
	}
}

// What breaks the framing ends the connection with a reason, after the answers to
// what was sent before, and disturbs nobody else.
func TestBrokenFramingGetsAGoodbye(t *testing.T) {
	t.Parallel()
	_, addr := serveTCP(t, ServerConfig{Handler: echo})
	neighbour := dialConn(t, addr, ConnConfig{})
	changed := func(change func([]byte)) []byte { return resealed(request(5, get("k")), change) }
	damaged := request(5, get("k"))
	damaged[len(damaged)-1] ^= 1
	for _, tc := range []struct {
		name  string
		bytes []byte
		field string
		says  string
	}{
		{"length 0", []byte{0, 0, 0, 0}, "length", "12 and"},
		{"length over the limit", binary.BigEndian.AppendUint32(nil, maxLength+1), "length", "12 and"},
		{"greatest length", []byte{0xff, 0xff, 0xff, 0xff}, "length", "12 and"},
		{"newer versions", changed(func(f []byte) { f[4], f[6] = 9, 2 }), "version", "the client speaks versions 7 to 9, the node 1 to 1"},
		{"a response", changed(func(f []byte) { f[5] = byte(kindResponse) }), "type", "is 2"},
		{"unknown type", changed(func(f []byte) { f[5] = 200 }), "type", "is 200"},
		{"reserved bits", changed(func(f []byte) { f[7] = 1 }), "reserved", "is 1; it must be 0"},
		{"damaged body", damaged, "checksum", "bytes give"},
		{"garbage", bytes.Repeat([]byte("\xa5\x5a"), 5000), "length", "12 and"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := rawTCP(t, addr)
			c.send(append(request(4, get("before")), tc.bytes...))
			if id, res := c.receive(kindResponse); id != 4 || string(res.Value) != "before" {
				t.Errorf("the request before: id %d, result %+v", id, res)
			}
			_, res := c.receive(kindGoodbye)
			if res.Err == nil || res.Err.Kind != op.KindInvalid || res.Err.Field != tc.field || !strings.Contains(res.Err.Message, tc.says) {
				t.Errorf("goodbye = %+v, want one that names %s and says %q", res.Err, tc.field, tc.says)
			}
			c.wantEnd()
			wantEcho(t, neighbour, "neighbour")
		})
	}
}

// TestOtherProtocolsGetAGoodbye, and one line in the log, however often the client comes back.
func TestOtherProtocolsGetAGoodbye(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, bytes, looks string }{
		{"TLS hello", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "a TLS handshake"},
		{"HTTP", "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n", "an HTTP request"},
		{"Redis", "*1\r\n$4\r\nPING\r\n", "a Redis command"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var book logBook
			_, addr := serveTCP(t, ServerConfig{Handler: echo, Logger: slog.New(slog.NewTextHandler(&book, nil))})
			first := ""
			for range 3 {
				c := rawTCP(t, addr)
				c.send([]byte(tc.bytes))
				_, res := c.receive(kindGoodbye)
				if res.Err == nil || res.Err.Field != "protocol" || !strings.Contains(res.Err.Message, tc.looks) {
					t.Errorf("goodbye = %+v, want one that names protocol and says %q", res.Err, tc.looks)
				}
				c.wantEnd()
				first = cmp.Or(first, c.conn.LocalAddr().String())
			}
			line := "looks_like=\"" + tc.looks + "\""
			if n := strings.Count(book.String(), line); n != 1 || !strings.Contains(book.String(), first) {
				t.Errorf("the log says %s %d times, want once, with %s:\n%s", line, n, first, book.String())
			}
		})
	}
}

func wantEcho(t *testing.T, c *Conn, key string) {
	t.Helper()
	res, err := c.Do(t.Context(), &op.Request{Op: get(key)})
	if err != nil || string(res.Value) != key {
		t.Errorf("Do(get %s) = %+v, %v", key, res, err)
	}
}

func TestOversizedResultIsReplacedByAnError(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		op   op.Op
		want error
	}{
		{get("k"), op.ErrRefused},
		{set("k", "v"), op.ErrUnknownOutcome},
	} {
		h := handlerFunc(func(_ op.Request, reply op.Replier) {
			reply.Reply(op.Result{Value: make([]byte, op.MaxMessage)})
		})
		_, addr := serveTCP(t, ServerConfig{Handler: h})
		c := rawTCP(t, addr)
		c.send(request(1, tc.op))
		if _, res := c.receive(kindResponse); !errors.Is(res.Err, tc.want) || len(res.Value) > 0 {
			t.Errorf("%s: result error %v, want %v", tc.op.Code(), res.Err, tc.want)
		}
	}
}

func TestSecondAnswerIsDroppedAndLogged(t *testing.T) {
	t.Parallel()
	var book logBook
	h := handlerFunc(func(_ op.Request, reply op.Replier) {
		reply.Reply(op.Result{Version: 1})
		reply.Reply(op.Result{Version: 2})
	})
	_, addr := serveTCP(t, ServerConfig{Handler: h, Logger: slog.New(slog.NewTextHandler(&book, nil))})
	c := rawTCP(t, addr)
	c.send(requests(2, get("k")))
	for want := uint32(1); want <= 2; want++ {
		if id, res := c.receive(kindResponse); id != want || res.Version != 1 {
			t.Errorf("answer to %d, version %d; want %d, version 1", id, res.Version, want)
		}
	}
	if !strings.Contains(book.String(), "answered twice") {
		t.Errorf("the log does not say so:\n%s", book.String())
	}
}

// What a handler keeps stays as it was, whatever comes later.
func TestRequestsOwnTheirMemory(t *testing.T) {
	t.Parallel()
	const all = 3000
	h, full := &holder{}, make(chan struct{})
	_, addr := serveTCP(t, ServerConfig{MaxPending: all + 1, Handler: handlerFunc(func(req op.Request, reply op.Replier) {
		h.Serve(req, reply)
		if h.count() == all {
			close(full)
		}
	})})
	c := rawTCP(t, addr)
	key := func(i int) string { return strings.Repeat(string(rune('a'+i%26)), 1+i%97) }
	for i := range all {
		c.send(request(uint32(i), get(key(i))))
	}
	<-full
	for i, held := range h.held {
		if got := held.req.Op.(op.Get).Key; string(got) != key(i) {
			t.Fatalf("request %d holds the key %q, want %q", i, got, key(i))
		}
	}
	h.answer(all, op.Result{})
}

func TestPanicOfAHandlerIsNotSwallowed(t *testing.T) {
	t.Parallel()
	server, err := NewServer(ServerConfig{
		Listener: newPipeListener(),
		Handler:  handlerFunc(func(op.Request, op.Replier) { panic("out of its mind") }),
	})
	if err != nil {
		t.Fatal(err)
	}
	c := newServerConn(server, &scriptedConn{in: bytes.NewReader(request(1, get("k")))})
	defer func() {
		if got := recover(); got != "out of its mind" {
			t.Errorf("recovered %v, want the handler's panic", got)
		}
	}()
	c.read()
}

func TestHalfClosedClientGetsItsAnswers(t *testing.T) {
	t.Parallel()
	h := &holder{}
	_, addr := serveTCP(t, ServerConfig{Handler: handlerFunc(func(req op.Request, reply op.Replier) {
		h.Serve(req, reply)
		if h.count() == 3 {
			go h.answer(3, op.Result{Version: 9})
		}
	})})
	c := rawTCP(t, addr)
	c.send(requests(3, get("k")))
	if err := c.conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if _, res := c.receive(kindResponse); res.Version != 9 {
			t.Errorf("result %+v, want version 9", res)
		}
	}
	c.wantEnd()
}

// A client that has stalled within a frame gets a goodbye. One whose request is under way does not.
func TestARequestWaitsForTheMemoryOfAnother(t *testing.T) {
	t.Parallel()
	long := request(1, set("k", strings.Repeat("v", 400<<10)))
	for _, stalls := range []bool{true, false} {
		bubble.Test(t, func(t *testing.T) {
			memory := budget.New(1 << 20)
			h := &holder{}
			s, l := servePipe(t, ServerConfig{Handler: h, Memory: memory})
			first := rawPipe(t, l)
			second := rawPipe(t, l)
			first.send(long[:len(long)-1])
			synctest.Wait()
			start := time.Now()
			var sending sync.WaitGroup // the server takes all of it when there is room
			sending.Go(func() { second.send(long) })
			if stalls {
				_, res := first.receive(kindGoodbye)
				if !strings.Contains(res.Err.Message, "has stalled") || time.Since(start) != budget.StallTime {
					t.Errorf("after %v, the first one was told %v", time.Since(start), res.Err)
				}
			} else {
				first.send(long[len(long)-1:])
				time.Sleep(3 * budget.StallTime)
				if h.count() != 1 {
					t.Errorf("%d requests are under way, want 1", h.count())
				}
				h.answer(1, op.Result{})
				first.receive(kindResponse)
			}
			sending.Wait()
			synctest.Wait()
			h.answer(h.count(), op.Result{})
			if _, res := second.receive(kindResponse); res.Err != nil {
				t.Errorf("the second one was told %v", res.Err)
			}
			if err := s.Close(); err != nil || memory.Used() != 0 {
				t.Errorf("after all connections have ended %d bytes are charged, %v", memory.Used(), err)
			}
		})
	}
}

// TestRequestsThatWaitCount: a few bytes keep a timer and more for seconds, and there may be thousands.
func TestRequestsThatWaitCount(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const count = 100
		memory, h := budget.New(1<<30), &holder{}
		_, l := servePipe(t, ServerConfig{Handler: h, Memory: memory})
		c := rawPipe(t, l)
		for id := range uint32(count) {
			c.send(request(id+1, lockop.Holder{Name: []byte("l"), Wait: op.MaxWait}))
		}
		synctest.Wait()
		if used := memory.Used(); used < connCost+count*parkedCost-budget.Step {
			t.Errorf("%d bytes are charged for %d requests that wait", used, count)
		}
		h.answer(count, op.Result{})
		for range count {
			c.receive(kindResponse)
		}
		synctest.Wait()
		if used := memory.Used(); used != connCost {
			t.Errorf("%d bytes are charged after all answers, want %d", used, connCost)
		}
	})
}

func TestALargeAnswerWaitsForMemory(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		memory := budget.New(1 << 20)
		h := &holder{}
		_, l := servePipe(t, ServerConfig{Handler: h, Memory: memory})
		other := memory.Open(nil)
		other.Add(900 << 10)
		c := rawPipe(t, l)
		c.send(request(1, op.Get{Key: []byte("k")}))
		synctest.Wait()
		h.answer(1, op.Result{Version: 1, Value: make([]byte, 500<<10)})
		time.Sleep(time.Second)
		if memory.Waiting() != 1 || memory.Used() > 1<<20 {
			t.Fatalf("%d requests wait, and %d bytes are used", memory.Waiting(), memory.Used())
		}
		other.Close()
		synctest.Wait()
		h.answer(1, op.Result{Version: 2, Value: make([]byte, 500<<10)})
		if _, res := c.receive(kindResponse); res.Version != 2 {
			t.Errorf("version %d, %v; want the result of the second read", res.Version, res.Err)
		}
		synctest.Wait()
		if memory.Used() != connCost {
			t.Errorf("%d bytes are still used", memory.Used())
		}
	})
}
