package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/sealed"
	"github.com/ringraft/ringraft/transport/caller"
)

// grant returns the token in an answer.
func (r reply) grant(t *testing.T) uint64 {
	t.Helper()
	var doc workDocument
	if err := json.Unmarshal([]byte(r.body), &doc); err != nil || r.status != 200 || doc.Token == 0 {
		t.Fatalf("status %d, %s, %v; want a token", r.status, r.body, err)
	}
	return doc.Token
}

func TestLocks(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	old := c.send("POST", "/-/locks/a%2Fb", `{"owner":"ann","ttl":"1m"}`).grant(t)
	c.send("POST", "/-/locks/a%2Fb", `{"owner":"bob"}`).wantProblem(t, 409, "busy")
	c.send("PUT", "/-/locks/a%2Fb", fmt.Sprintf(`{"token":%d,"ttl":"2m"}`, old)).grant(t)
	if r := c.send("GET", "/-/locks/a%2Fb", ""); !strings.Contains(r.body, `"owner":"ann"`) || !strings.Contains(r.body, `"holds":true`) {
		t.Errorf("the lock is shown as %s", r.body)
	}
	if r := c.send("GET", "/-/locks?prefix=a", ""); !strings.Contains(r.body, `"key":"a/b"`) {
		t.Errorf("the list of locks is %s", r.body)
	}
	waiting := make(chan reply)
	go func() { waiting <- f.send("POST", "/-/locks/a%2Fb", `{"owner":"bob","wait":"20s"}`) }()
	waitFor(t, "a waiter", func() bool { return strings.Contains(c.send("GET", "/-/locks/a%2Fb", "").body, "bob") })

	fence := func(token uint64) string { return fmt.Sprintf("Ringraft-Fence: a%%2Fb=%d", token) }
	c.send("PUT", "/report", "1", fence(old), "Content-Type: text/plain")
	c.send("DELETE", fmt.Sprintf("/-/locks/a%%2Fb?token=%d", old), "").want(t, 204, "")
	bob := (<-waiting).grant(t)
	c.send("PUT", "/report", "2", fence(bob), "Content-Type: text/plain")
	c.send("PUT", "/report", "3", fence(old), "Content-Type: text/plain").wantProblem(t, 409, "fenced")
	c.send("POST", "/-/counters/report", `{}`, fence(old)).wantProblem(t, 409, "fenced")
	c.send("POST", "/-/set", `{"items":[{"key":"report","value":"4"},{"key":"other","value":"4"}]}`, fence(old)).wantProblem(t, 409, "fenced")
	c.send("DELETE", fmt.Sprintf("/-/locks/a%%2Fb?token=%d", old), "").wantProblem(t, 409, "fenced")
	if v, _ := f.value("report"); v != "2" {
		t.Errorf("the report is %q, want that of the last holder", v)
	}
}

// TestWhoeverHangsUpStopsWaiting: else the lock would pass to somebody who is gone.
func TestWhoeverHangsUpStopsWaiting(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	c.send("POST", "/-/locks/l", `{"owner":"ann","ttl":"1h"}`).grant(t)
	queue := func() int { return strings.Count(c.send("GET", "/-/locks/l", "").body, `"owner"`) }
	gone := f.dial()
	gone.write("POST /-/locks/l HTTP/1.1\r\nHost: localhost\r\nContent-Length: 14\r\n\r\n" + `{"wait":"25s"}`)
	waitFor(t, "a waiter", func() bool { return queue() == 2 })
	gone.conn.Close()
	waitFor(t, "the waiter to leave", func() bool { return queue() == 1 })
}

// TestEverythingThatWritesTakesAFence: what a late holder asks for has no effect.
func TestEverythingThatWritesTakesAFence(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	old := fmt.Sprintf("Ringraft-Fence: l=%d", c.send("POST", "/-/locks/l", `{"ttl":"1m"}`).grant(t))
	seat := c.send("POST", "/-/reservations/seat", `{"hold":"1h"}`, old).grant(t)
	work := c.send("POST", "/-/idempotency/w", `{"ttl":"1h"}`).grant(t)
	f.node.Advance(time.Minute)
	c.send("POST", "/-/locks/l", "{}").grant(t)
	effect := `,"effects":[{"add":{"key":"n"}}]}`
	for _, w := range []write{
		{"POST", "/-/reservations/other", "{}", nil},
		{"PUT", "/-/reservations/seat", fmt.Sprintf(`{"token":%d`, seat) + effect, nil},
		{"PUT", "/-/idempotency/w", fmt.Sprintf(`{"token":%d`, work) + effect, nil},
		{"POST", "/-/limits/r", `{"rate":1}`, nil},
		{"POST", "/-/counters/n", "{}", []string{"Idempotency-Key: k"}},
		{"POST", "/-/transactions", `{"then":[{"add":{"key":"n"}},{"add":{"key":"m"}},{"add":{"key":"o"}},{"add":{"key":"p"}}]}`, nil},
	} {
		w.send(c, old).wantProblem(t, 409, "fenced")
	}
	if n, found := f.value("n"); found {
		t.Errorf("the counter is %s", n)
	}
	c.send("POST", "/-/locks/m", "{}", old).wantProblem(t, 400, "malformed")
	c.send("POST", "/-/limits/r", `{"rate":1}`, "Idempotency-Key: k").wantProblem(t, 400, "malformed")
}

func TestReservationsAndLimits(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	seat := c.send("POST", "/-/reservations/seat", `{"owner":"ann","hold":"10m"}`).grant(t)
	c.send("POST", "/-/reservations/seat", `{"owner":"bob"}`).wantProblem(t, 409, "busy")
	c.send("PUT", "/-/reservations/seat", fmt.Sprintf(`{"token":%d,"effects":[{"add":{"key":"sold"}}]}`, seat)).grant(t)
	if sold, _ := f.value("sold"); sold != "1" {
		t.Errorf("%q sold, want 1", sold)
	}
	f.node.Advance(time.Hour)
	c.send("POST", "/-/reservations/seat", `{}`).wantProblem(t, 409, "busy")
	c.send("DELETE", fmt.Sprintf("/-/reservations/seat?token=%d", seat), "").want(t, 204, "")
	held := c.send("POST", "/-/reservations/seat", `{"hold":"1m"}`).grant(t)
	f.node.Advance(time.Minute)
	c.send("PUT", "/-/reservations/seat", fmt.Sprintf(`{"token":%d}`, held)).wantProblem(t, 409, "fenced")

	c.send("POST", "/-/limits/mails", `{"units":3,"rate":4,"per":"1h"}`).want(t, 200, `{"left":1}`)
	r := c.send("POST", "/-/limits/mails", `{"units":3,"rate":4,"per":"1h"}`).wantProblem(t, 429, "limited")
	if seconds, _ := strconv.Atoi(r.header.Get("Retry-After")); seconds <= 900 || seconds > 1800 {
		t.Errorf("Retry-After is %q, want half an hour for two more units", r.header.Get("Retry-After"))
	}
}

func TestIdempotencyRecords(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	token := c.send("POST", "/-/idempotency/pay", `{"request":"17","ttl":"1m"}`).grant(t)
	c.send("POST", "/-/idempotency/pay", `{"request":"17"}`).wantProblem(t, 409, "busy")
	c.send("POST", "/-/idempotency/pay", `{"request":"18"}`).wantProblem(t, 422, "key-reused")
	f.node.Advance(2 * time.Minute)
	r := c.send("POST", "/-/idempotency/pay", `{"request":"17"}`)
	if !strings.Contains(r.body, `"again":true`) {
		t.Errorf("after the worker has died: %s", r.body)
	}
	done := `{"token":%d,"request":"17","value":"receipt","effects":[{"add":{"key":"paid"}}]}`
	c.send("PUT", "/-/idempotency/pay", fmt.Sprintf(done, token)).wantProblem(t, 409, "fenced")
	c.send("PUT", "/-/idempotency/pay", fmt.Sprintf(done, r.grant(t))).want(t, 200, fmt.Sprintf(`{"token":%d}`, r.grant(t)))
	c.send("POST", "/-/idempotency/pay", `{"request":"17"}`).want(t, 200, `{"done":true,"value":"receipt"}`)
	if paid, _ := f.value("paid"); paid != "1" {
		t.Errorf("paid %q times, want once", paid)
	}
	token = c.send("POST", "/-/idempotency/other", `{"request":"1"}`).grant(t)
	c.send("DELETE", fmt.Sprintf("/-/idempotency/other?token=%d", token), "").want(t, 204, "")
	c.send("POST", "/-/idempotency/other", `{"request":"1"}`).grant(t)
}

func TestWatch(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	next := func(r reply) (cursor, events string) {
		t.Helper()
		var doc struct {
			Events json.RawMessage
			Next   string
		}
		if err := json.Unmarshal([]byte(r.body), &doc); err != nil || r.status != 200 {
			t.Fatalf("status %d, %s, %v", r.status, r.body, err)
		}
		return doc.Next, string(doc.Events)
	}
	start, _ := next(c.send("GET", "/-/watch?prefix=a/", ""))
	f.put("a/1", "x", 0)
	f.put("b", "x", 0)
	cursor, events := next(c.send("GET", "/-/watch?prefix=a/&wait=20s&from="+start, ""))
	if want := `[{"event":"set","key":"a/1","value":"x","version":1}]`; events != want {
		t.Errorf("%s, want %s", events, want)
	}
	late := make(chan reply)
	go func() { late <- f.send("GET", "/-/watch?prefix=a/&wait=20s&from="+cursor, "") }()
	f.put("a/1", "y", 0)
	if _, events = next(<-late); !strings.Contains(events, `"value":"y"`) {
		t.Errorf("the change that came while somebody waited: %s", events)
	}

	stream := f.dial()
	fmt.Fprintf(stream.conn, "GET /-/watch?key=a/1 HTTP/1.1\r\nHost: %s\r\nAccept: text/event-stream\r\nLast-Event-ID: %s\r\n\r\n", f.address, cursor)
	var id string
	for line := ""; !strings.HasPrefix(line, "data:"); {
		var err error
		if line, err = stream.in.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
		if text, ok := strings.CutPrefix(line, "id: "); ok {
			id = strings.TrimSpace(text)
		}
		if strings.HasPrefix(line, "data:") && !strings.Contains(line, `"value":"y"`) {
			t.Errorf("the first event of the stream is %s", line)
		}
	}
	if _, events = next(c.send("GET", "/-/watch?key=a/1&from="+id, "")); events != "[]" {
		t.Errorf("behind the event there is %s", events)
	}
	old := sealed.Seal("ringraft-cursor.", map[string]any{"c": f.node.Map().Cluster, "a": []uint64{1, 0, 1, 2, 0, 1, 3, 0, 1, 4, 0, 1}})
	c.send("GET", "/-/watch?prefix=a/&from="+old, "").wantProblem(t, 410, "gone")
}

// TestChangesThatComeTogetherAreSentTogether: the last one has the id.
func TestChangesThatComeTogetherAreSentTogether(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.follow()
	const changes = 50
	var then []string
	for i := range changes {
		then = append(then, fmt.Sprintf(`{"set":{"key":"{a}%d","value":"x"}}`, i))
	}
	if r := f.send("POST", "/-/transactions", `{"then":[`+strings.Join(then, ",")+`]}`); r.status != 200 {
		t.Fatalf("status %d, %s", r.status, r.body)
	}
	for i := range changes {
		id := ""
		for line := ""; !strings.HasPrefix(line, "data:"); {
			var err error
			if line, err = c.in.ReadString('\n'); err != nil {
				t.Fatal(err)
			}
			if text, found := strings.CutPrefix(line, "id: "); found {
				id = text
			}
		}
		if last := i == changes-1; (id != "") != last {
			t.Errorf("change %d of %d has the id %q", i+1, changes, id)
		}
	}
}

// follow opens a stream of all changes, and returns once it has begun.
func (f *front) follow() *connection {
	f.t.Helper()
	c := f.dial()
	c.write("GET /-/watch?prefix= HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
	c.until(": the changes follow")
	return c
}

// until reads lines until one has a text. It reports false if the answer ends before.
func (c *connection) until(text string) bool {
	c.front.t.Helper()
	for {
		line, err := c.in.ReadString('\n')
		switch {
		case strings.Contains(line, text):
			return true
		case errors.Is(err, os.ErrDeadlineExceeded):
			c.front.t.Fatalf("waited in vain for %q", text)
		case err != nil, line == "0\r\n": // the last chunk
			return false
		}
	}
}

// TestWhatWaitsEndsWithTheServer, so that a node does not stop for as long as streams last.
func TestWhatWaitsEndsWithTheServer(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	stream, c, waiter := f.follow(), f.dial(), f.dial()
	c.send("POST", "/-/locks/l", `{"owner":"ann"}`).grant(t)
	const ask = `{"owner":"bob","wait":"25s"}`
	waiter.write(fmt.Sprintf("POST /-/locks/l HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", len(ask), ask))
	waitFor(t, "a waiter", func() bool { return strings.Contains(c.send("GET", "/-/locks/l", "").body, "bob") })
	if err := f.server.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if r := waiter.receive("POST").wantProblem(t, 503, "unavailable"); !strings.Contains(r.body, "is stopping") {
		t.Errorf("whoever waits was told %s", r.body)
	}
	if stream.until("event: problem") {
		t.Error("the stream ended with a problem; its client would not go on elsewhere")
	}
}

// TestStreamsKeepNobodyOut: neither other streams nor those who want a lock.
func TestStreamsKeepNobodyOut(t *testing.T) {
	t.Parallel()
	memory := budget.New(1 << 30)
	f := startFront(t, Config{MaxRequests: 4, Memory: memory})
	first, second, third := f.follow(), f.follow(), f.follow()
	if first.until("data:") {
		t.Error("the oldest stream goes on, although there are too many")
	}
	f.send("POST", "/-/locks/l", `{}`).grant(t)
	f.put("k", "v", 0)
	if !second.until(`"key":"k"`) || !third.until(`"key":"k"`) {
		t.Error("the newer streams have ended")
	}
	if groups := len(f.node.Map().Groups); memory.Used() < int64(2*groups*followCost) {
		t.Errorf("%d bytes are charged for two streams of %d groups", memory.Used(), groups)
	}
	for _, c := range []*connection{first, second, third} {
		c.conn.Close()
	}
	waitFor(t, "the memory to be given back", func() bool { return memory.Used() == 0 })
}

// TestListsOfLocksCount: names may be long, and a list has many of them.
func TestListsOfLocksCount(t *testing.T) {
	t.Parallel()
	memory := budget.New(1 << 20)
	f := startFront(t, Config{Memory: memory})
	for i := range 400 {
		name := fmt.Appendf(nil, "%0*d", op.MaxName, i)
		if res := f.node.Do(op.Request{Op: lockop.Acquire{Name: name, Units: 1, Of: 1, TTL: op.MaxLease}}); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	f.send("GET", "/-/locks", "").wantProblem(t, 429, "busy")
	waitFor(t, "the memory to be given back", func() bool { return memory.Used() == 0 })
}

func TestBadLockRequestsNameTheField(t *testing.T) {
	t.Parallel()
	c := startFront(t, Config{}).dial()
	for _, r := range []struct {
		method, target, body string
		headers              []string
		status               int
		kind, field          string
	}{
		{"POST", "/-/locks/l", `{"ttl":"5ms"}`, nil, 422, "invalid", "ttl"},
		{"POST", "/-/locks/l", `{"ttl":"x"}`, nil, 422, "invalid", "ttl"},
		{"POST", "/-/locks/l", `{"wait":"1h"}`, nil, 422, "invalid", "wait"},
		{"POST", "/-/locks/l", `{"units":4,"of":3}`, nil, 422, "invalid", "units"},
		{"PUT", "/-/locks/l", `{"token":0}`, nil, 422, "invalid", "token"},
		{"DELETE", "/-/locks/l?token=x", "", nil, 400, "malformed", "token"},
		{"PUT", "/k", "v", []string{"Ringraft-Fence: l"}, 400, "malformed", "Ringraft-Fence"},
		{"PUT", "/k", "v", []string{"Ringraft-Fence: l=1", "Ringraft-Fence: m=1"}, 400, "malformed", "Ringraft-Fence"},
		{"PUT", "/k", "v", []string{"Ringraft-Fence: l=1, m=1"}, 400, "malformed", "Ringraft-Fence"},
		{"PUT", "/-/locks/l", `{"token":1,"ttl":"0s"}`, nil, 422, "invalid", "ttl"},
		{"POST", "/-/locks/l", `{"ttl":"0s"}`, nil, 422, "invalid", "ttl"},
		{"POST", "/-/locks/l", `{"ttl":30}`, nil, 422, "invalid", "ttl"},
		{"POST", "/-/locks/l", `{"shared":true,"units":1,"of":3}`, nil, 422, "invalid", "shared"},
		{"POST", "/-/reservations/l", `{"hold":"5ms"}`, nil, 422, "invalid", "hold"},
		{"POST", "/-/idempotency/l", `{"ttl":"5ms"}`, nil, 422, "invalid", "ttl"},
		{"POST", "/-/idempotency/l", `{"keep":"0s"}`, nil, 422, "invalid", "keep"},
		{"POST", "/-/limits/l", `{"rate":0}`, nil, 422, "invalid", "rate"},
		{"POST", "/-/limits/l", `{"rate":5,"units":0}`, nil, 422, "invalid", "units"},
		{"POST", "/-/limits/l", `{"rate":5,"units":6}`, nil, 422, "invalid", "units"},
		{"GET", "/-/watch?prefix=a&from=x", "", nil, 400, "malformed", "from"},
		{"GET", "/-/watch?prefix=a&wait=1h", "", nil, 400, "malformed", "wait"},
	} {
		if got := c.send(r.method, r.target, r.body, r.headers...).wantProblem(t, r.status, r.kind); !strings.Contains(got.body, `"field":"`+r.field+`"`) {
			t.Errorf("%s %s %s: %s; want the field %s", r.method, r.target, r.body, got.body, r.field)
		}
	}
}

func TestOutboxes(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	emitted := c.send("POST", "/-/transactions", `{"then":[{"set":{"key":"order:7","value":"paid"}},{"emit":{"outbox":"orders","key":"order:7","value":"1"}},{"emit":{"outbox":"orders","key":"order:7","value":"2","keep":"1h"}}]}`)
	if emitted.status != 200 || !strings.Contains(emitted.body, `{"key":"order:7","found":false,"id":"`) {
		t.Fatalf("emitting: %d, %s", emitted.status, emitted.body)
	}
	take := func() (doc takenEventsDocument) {
		r := c.send("POST", "/-/outboxes/orders", `{"group":"mail","wait":"20s"}`)
		if err := json.Unmarshal([]byte(r.body), &doc); err != nil || r.status != 200 {
			t.Fatalf("taking events: %d, %s, %v", r.status, r.body, err)
		}
		return doc
	}
	both := take()
	if len(both.Events) != 2 || *both.Events[0].Value != "1" || *both.Events[1].Value != "2" {
		t.Fatalf("the events are %+v", both)
	}
	if r := c.send("POST", "/-/outboxes/orders", `{"group":"mail"}`); r.body != `{"events":[]}`+"\n" {
		t.Errorf("another consumer gets %s", r.body)
	}
	c.send("PUT", "/-/outboxes/orders", fmt.Sprintf(`{"receipt":%q,"failed":[%q]}`, both.Receipt, both.Events[1].ID)).want(t, 204, "")
	again := take()
	if len(again.Events) != 1 || again.Events[0].ID != both.Events[1].ID || again.Events[0].Failures != 1 {
		t.Errorf("after a failure: %+v", again)
	}
	c.send("PUT", "/-/outboxes/orders", fmt.Sprintf(`{"receipt":%q}`, both.Receipt)).wantProblem(t, 409, "fenced")
	c.send("PUT", "/-/outboxes/orders", fmt.Sprintf(`{"receipt":%q}`, again.Receipt)).want(t, 204, "")
	if r := c.send("GET", "/-/outboxes/orders", ""); !strings.Contains(r.body, `"groups":[{"group":"mail","events":0,`) {
		t.Errorf("the status is %s", r.body)
	}
	for body, status := range map[string]int{`{}`: 422, `{"group":"mail","limit":0}`: 422, `{"group":"mail","wait":"1h"}`: 422, `{"group":"mail","lease":"1ms"}`: 422} {
		if r := c.send("POST", "/-/outboxes/orders", body); r.status != status {
			t.Errorf("%s: %d, %s", body, r.status, r.body)
		}
	}
	c.send("PUT", "/-/outboxes/orders", `{"receipt":"x"}`).wantProblem(t, 422, "invalid")
}

// TestEventsAreNotTakenWithoutTheMemoryToSendThem, so the next consumer need not wait for a lease.
func TestEventsAreNotTakenWithoutTheMemoryToSendThem(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{Memory: budget.New(1 << 20)})
	orders := direct.Within(f.server.cfg.Cluster, new(caller.Seen), access.System).OutboxAt("orders")
	if _, err := orders.Emit(t.Context(), "order:7", make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	r := f.send("POST", "/-/outboxes/orders", `{"group":"mail","lease":"1m"}`)
	if r.status != 503 || !strings.Contains(r.body, "the limit is 1048576") {
		t.Errorf("got %d %.200s; want a refusal that names the limit", r.status, r.body)
	}
	taken, err := orders.Take(t.Context(), "mail", 1, 0, time.Minute)
	if len(taken.Events) != 1 {
		t.Errorf("another consumer gets %d events, with %v", len(taken.Events), err)
	}
}

func TestStreamWithWaitHasTheFirstChange(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	c.write("GET /-/watch?key=k&wait=5s HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
	waitFor(t, "the watch", func() bool { return len(f.server.waiting) > 0 })
	f.put("k", "first", 0)
	c.until(": the changes follow")
	f.put("k", "second", 0)
	if got, err := c.in.ReadString('}'); !strings.Contains(got, `"value":"first"`) {
		t.Errorf("the stream begins with %q, %v; want the first change", got, err)
	}
}

func TestQuietStreamCanBeContinued(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{MaxRequests: 2})
	c := f.dial()
	c.write("GET /-/watch?key=k HTTP/1.0\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
	c.until("200 OK")
	f.follow() // ends the older stream
	text, err := io.ReadAll(c.in)
	ids := regexp.MustCompile(`(?m)^id: (.+)$`).FindAllStringSubmatch(string(text), -1)
	if err != nil || len(ids) != 2 {
		t.Fatalf("%q, %v; want an id at the start and at the end", text, err)
	}
	f.put("k", "between", 0)
	for _, id := range ids {
		if r := f.send("GET", "/-/watch?key=k&wait=20s", "", "Last-Event-ID: "+id[1]); !strings.Contains(r.body, "between") {
			t.Errorf("after the id: %s", r.body)
		}
	}
}
