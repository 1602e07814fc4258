package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/released"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/saga"
)

const (
	day     = 24 * time.Hour
	century = 100 * 365 * day
)

// fill writes all that lasts, under names that have part in them.
func (c *cluster) fill(ctx context.Context, part string) {
	name := c.fillValues(ctx, part)
	check(direct.Of(c.client).SetConfig(ctx, "max-value-bytes", fmt.Sprint(300_000+len(part))))
	c.fillCollections(name)
	c.fillCoordination(ctx, name)
	c.fillQueues(ctx, name)
	c.fillMeta(ctx, name, part)
	c.fillRulesAndPages(ctx, name, part)
	c.fillPartsAndFlushes(name)
	c.fillUndone(ctx, name)
	c.fillCountersAndMessages(ctx, name, part)
	c.fillTenants(ctx, name, part)
	c.fillNamedSeries(name)
	c.fillCompressed(ctx, name)
}

// fillRulesAndPages writes rules for memory and for users, packed leaves, and pages in the log.
func (c *cluster) fillRulesAndPages(ctx context.Context, name, user string) {
	check(c.client.SetRule(ctx, rule.Rule{Prefix: name + "cache:", Evict: "lfu", MaxBytes: 1 << 20}, false))
	check(c.client.SetRule(ctx, rule.Rule{Prefix: name + "jobs:", Evict: "never", NoFlush: true}, false))
	conn := c.dial("n2")
	defer conn.Close()
	conn.do("ACL", "SETUSER", user, "&news*", "+subscribe", "-keys")
	conn.do("HSET", name+"cache:hash", "a", "1")
	conn.do("SET", name+"cache:value", "often")
	conn.do("GEOADD", name+"places", "13.4", "52.5", "Berlin")
	conn.do("EVAL", "for i = 1, 300 do redis.call('XADD', KEYS[1], i .. '-1', 'event', 'added', 'job', i) end", "1", name+"jobs:events")
	// It reads so many keys that its commit is stored in pieces.
	conn.do("EVAL", "for i = 1, 17000 do redis.call('GET', KEYS[1] .. i) end return redis.call('INCR', KEYS[1])", "1", name+"staged")
}

// fillValues returns how the names of the part begin. They are on n2, where nothing is evicted.
func (c *cluster) fillValues(ctx context.Context, part string) (name string) {
	name = released.Kept + c.tag(ctx, "n2") + part + ":"
	must(c.client.Set(ctx, name+"plain", []byte("hello")))
	must(c.client.Set(ctx, name+"empty", nil))
	must(c.client.Set(ctx, name+"\x00\xff", []byte("\x00\xff\r\n")))
	must(c.client.Set(ctx, name+"large", []byte(strings.Repeat("large", 14_000))))
	must(c.client.Set(ctx, name+"expiring", []byte("later"), client.WithTTL(century)))
	must(c.client.Set(ctx, name+"protected", []byte("stays"), client.Protected()))
	must(c.client.Set(ctx, name+"deleted", []byte("gone")))
	must(c.client.Delete(ctx, name+"deleted"))
	must(c.client.Add(ctx, name+"counter", 42))
	check(c.client.Expire(ctx, name+"counter", century))
	must(c.client.SetMany(ctx, []client.Pair{{Key: name + "first", Value: []byte("1")}, {Key: name + "second", Value: []byte("2")}}))
	must(c.client.Txn(ctx, client.Txn{Then: []client.Op{
		client.SetOp(name+"from", []byte("70")), client.SetOp(released.Kept+c.tag(ctx, "n3")+part+":to", []byte("30")),
	}}))

	header := http.Header{"Content-Type": {"text/html"}, "Idempotency-Key": {part}, "Idempotency-Expires": {"168h"}}
	request := c.request(ctx, http.MethodPut, "/"+name+"page", "<p>hello", header)
	answer := must(http.DefaultClient.Do(request))
	if check(answer.Body.Close()); answer.StatusCode >= 300 {
		panic("PUT: " + answer.Status)
	}
	return name
}

func (c *cluster) fillCollections(name string) {
	conn := c.dial("n2")
	defer conn.Close()
	for _, line := range []string{
		"HSET @hash a 1 b 2", "HEXPIRE @hash 300000000 FIELDS 1 b", "SADD @set a b", "ZADD @sorted 1.5 a -2 b", "RPUSH @list a b c",
		"EXPIRE @list 3000000000", "SETBIT @bits 9 1", "PFADD @distinct a b c", "APPEND @appended text",
		"XADD @stream 1-1 a 1", "XADD @stream 2-1 b 2", "XGROUP CREATE @stream readers 0", "XREADGROUP GROUP readers ann COUNT 1 STREAMS @stream >",
		"SETNX @sticky 1", "SET @redislock owner NX PX 3000000",
	} {
		conn.do(strings.Fields(strings.ReplaceAll(line, "@", name))...)
	}
	conn.do(append([]string{"RPUSH", name + "pages"}, elements(300)...)...)
	c.round++
	conn.do("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=library%d\nredis.register_function('answer%[1]d', function() return 42 end)", c.round))
	conn.do("SELECT", "1")
	conn.do("SET", name+"elsewhere", "in database 1")
}

func elements(n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprintf("element %040d", i))
	}
	return all
}

func (c *cluster) fillCoordination(ctx context.Context, name string) {
	long := client.LockTTL(30 * day)
	grant := must(c.client.Acquire(ctx, name+"lock", long, client.LockOwner("ann")))
	must(c.client.UnderToken(name+"lock", grant.Token).Set(ctx, strings.Replace(name, c.tag(ctx, "n2"), c.tag(ctx, "n3"), 1)+"fenced", []byte("by ann"))) // another slot needs a guard
	for _, owner := range []string{"bob", "eve"} {
		must(c.client.Acquire(ctx, name+"shared", long, client.LockOwner(owner), client.Shared()))
	}
	must(c.client.Reserve(ctx, name+"seats", 30*day, client.LockOwner("ann"), client.Units(4, 100)))
	broken := must(c.client.Acquire(ctx, name+"broken", long, client.LockOwner("ann")))
	check(c.client.Break(ctx, name+"broken", broken.Token))
	must(c.client.Take(ctx, name+"limit", 1, client.Rate{Units: 2, Per: day}))
	must(c.client.Once(ctx, name+"source", "1", 30*day, client.Txn{Then: []client.Op{client.SetOp(name+"once", []byte("1"))}}))

	outbox := c.client.OutboxAt(name + "outbox")
	must(outbox.Emit(ctx, name+"order", []byte("placed")))
	check(outbox.Settle(ctx, must(outbox.Take(ctx, "mail", 1, time.Second, time.Minute)).Receipt))
	must(outbox.Emit(ctx, name+"order", []byte("paid")))
}

func (c *cluster) fillQueues(ctx context.Context, name string) {
	q := queue.New(c.client, name+"queue")
	claim := func(id string) *queue.Attempt {
		must(q.Push(ctx, queue.Job{ID: id, Body: []byte(id), Order: id, Keep: 365 * day}))
		return must(q.Claim(ctx, 1, day, "worker"))[0]
	}
	check(claim("done").Settle(ctx, queue.Done([]byte("result"))))
	check(claim("dead").Settle(ctx, queue.Dead("it cannot be done")))
	claim("claimed")
	must(q.PushAll(ctx, []queue.Job{
		{ID: "behind", Order: "claimed"}, {ID: "ready", Body: []byte("now"), Priority: 1}, {ID: "delayed", Delay: 365 * day},
	}))
	check(q.Schedule(ctx, "yearly", "0 3 1 7 *", queue.Job{Body: []byte("report")}))
	check(q.Pause(ctx))

	order := saga.Saga[string]{Name: released.Kept + "saga", Pivot: saga.Step[string]{Name: "pay", Do: saga.Nothing[string]}}
	must(order.Start(ctx, c.client, name+"order", "two books"))
}

func (c *cluster) fillMeta(ctx context.Context, name, part string) {
	c.addUser(ctx, part, access.Grant{Prefix: name, Read: true}, "scan")
	check(direct.Of(c.client).Change(ctx, clusterop.Pin{Key: []byte(name + "plain")}))
	check(direct.Of(c.client).Change(ctx, clusterop.SetReaders{Zone: part, Count: int64(1)}))
	check(direct.Of(c.client).Change(ctx, clusterop.Revoke{Serial: fmt.Sprintf("%x", part), Ends: time.Now().Add(century).UnixMilli()}))
	check(direct.Of(c.client).Change(ctx, clusterop.Invite{Node: "n4", ID: fmt.Appendf(nil, "%32s", part), Sealed: []byte("sealed"), TTL: clusterop.MaxInvitationTTL}))
	for _, setting := range [][2]string{
		{"max-bytes", "1MiB"}, {"eviction", "s3-fifo"}, {"balance", "off"}, {"replace-after", fmt.Sprint(len(part), "h")},
		{"move-rate", fmt.Sprint(len(part), "GiB")}, {"notify-keyspace-events", "KEA"},
	} {
		check(direct.Of(c.client).SetConfig(ctx, setting[0], setting[1]))
	}
}

// churn makes records on n1 that last for moments, and calls meanwhile while they are there.
func (c *cluster) churn(ctx context.Context, meanwhile func()) {
	c.round++
	name := fmt.Sprint("brief:", c.tag(ctx, "n1"), c.round, ":")
	conn := c.dial("n1")
	defer conn.Close()
	for i := range 5 { // more than max-bytes
		conn.do("SET", fmt.Sprint(name, i), strings.Repeat("x", 250_000))
	}
	for i := range 5 {
		conn.do("DEL", fmt.Sprint(name, i))
	}
	c.overfill(ctx, conn)
	var contending sync.WaitGroup // nodes draw tickets, or leave receipts
	for range 3 {
		for _, id := range released.Nodes() {
			contending.Go(func() {
				other := c.dial(id)
				defer other.Close()
				for range 3 {
					other.do("EVAL", "return redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 1)", "1", name+"busy")
				}
			})
		}
	}
	contending.Wait()
	conn.do(append([]string{"RPUSH", name + "list"}, elements(1000)...)...)
	conn.do("LPOP", name+"list") // a delivery
	conn.do("WATCH", name+"absent")
	conn.do("DEL", name+"list") // a ghost
	c.claimLoad(ctx, name+"loading")
	meanwhile()
}
