package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
)

// This file has the features of the row sweep, each in the words of each interface.

// size is the inputs of a case.
type size struct {
	name     string
	value    string
	elements int // of a collection
	batch    int // keys or elements in one call
}

func sizes() []size {
	text := strings.Repeat("Pack my box with five dozen liquor jugs. ", 220)
	return []size{{"small", text[:37], 9, 3}, {"large", text[:9000], 30_000, 300}}
}

// input is that of one call.
type input struct {
	size
	run    int64 // when the case began
	number int
	caller int
}

// sweepKeys is how many strings are used. They have one tag, so that the cluster port takes several at once.
const sweepKeys = 12_000

func stringKey(i int) string { return "{k}" + strconv.Itoa(i%sweepKeys) }

func (in input) key() string { return stringKey(in.number) }

// keys returns those of a call that has many. Callers at the same time share none.
func (in input) keys() (keys []string) {
	for i := range in.batch {
		keys = append(keys, stringKey(in.number*in.batch+i))
	}
	return keys
}

// element returns one that a stored collection has, in no order.
func (in input) element() string { return "element:" + strconv.Itoa(in.number*7919%in.elements) }

// fresh returns a name that no other call has.
func (in input) fresh() string { return fmt.Sprint("name:", in.run, ":", in.number) }

// short is the value in calls that have many.
func (s size) short() string { return s.value[:37] }

// feature is one kind of call. A function is nil if its interface lacks the feature.
type feature struct {
	name   string
	data   func(size) [][]string // Redis commands that store what it reads
	redis  func(input) [][]string
	http   func(httpCall, input) error
	native func(context.Context, *client.Client, input) error
	line   func(input) (args []string, stdin string)
}

type object = map[string]any

func words(args ...string) [][]string { return [][]string{args} }

func verb(args ...string) ([]string, string) { return args, "" }

// errorOf drops a result.
func errorOf[T any](_ T, err error) error { return err }

func features() []feature {
	return slices.Concat(stringFeatures(), batchFeatures(), collectionFeatures(), workFeatures(), deliveryFeatures())
}

func storedStrings(value func(size) string) func(size) [][]string {
	return func(s size) (commands [][]string) {
		for i := range sweepKeys {
			commands = append(commands, []string{"SET", stringKey(i), value(s)})
		}
		return commands
	}
}

func stringFeatures() []feature {
	return []feature{{
		name:   "get",
		data:   storedStrings(func(s size) string { return s.value }),
		redis:  func(in input) [][]string { return words("GET", in.key()) },
		http:   func(send httpCall, in input) error { return send(http.MethodGet, "/"+in.key(), nil, nil) },
		native: func(ctx context.Context, c *client.Client, in input) error { return errorOf(c.Get(ctx, in.key())) },
		line:   func(in input) ([]string, string) { return verb("get", in.key()) },
	}, {
		name:  "set",
		redis: func(in input) [][]string { return words("SET", in.key(), in.value) },
		http:  func(send httpCall, in input) error { return send(http.MethodPut, "/"+in.key(), []byte(in.value), nil) },
		native: func(ctx context.Context, c *client.Client, in input) error {
			return errorOf(c.Set(ctx, in.key(), []byte(in.value)))
		},
		line: func(in input) ([]string, string) { return verb("set", in.key(), in.value) },
	}, {
		name:  "counter",
		redis: func(in input) [][]string { return words("INCR", in.element()) },
		http: func(send httpCall, in input) error {
			return send(http.MethodPost, "/-/counters/"+in.element(), object{}, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			return errorOf(c.Add(ctx, in.element(), 1))
		},
		line: func(in input) ([]string, string) { return verb("incr", in.element()) },
	}, {
		name: "script",
		redis: func(in input) [][]string {
			const script = "for _, key in ipairs(KEYS) do redis.call('set', key, #(redis.call('get', key) or '')) end return #KEYS"
			return words(slices.Concat([]string{"EVAL", script, strconv.Itoa(in.batch)}, in.keys())...)
		},
	}}
}

// transactionOf returns the document that increments the keys of a call.
func transactionOf(in input) object {
	var adds []object
	for _, key := range in.keys() {
		adds = append(adds, object{"add": object{"key": key, "delta": 1}})
	}
	return object{"then": adds}
}

func batchFeatures() []feature {
	return []feature{{
		name:  "get many",
		data:  storedStrings(size.short),
		redis: func(in input) [][]string { return words(slices.Concat([]string{"MGET"}, in.keys())...) },
		http: func(send httpCall, in input) error {
			return send(http.MethodPost, "/-/get", object{"keys": in.keys()}, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error { return errorOf(c.GetMany(ctx, in.keys())) },
	}, {
		name: "set many",
		redis: func(in input) [][]string {
			command := []string{"MSET"}
			for _, key := range in.keys() {
				command = append(command, key, in.short())
			}
			return words(command...)
		},
		http: func(send httpCall, in input) error {
			var items []object
			for _, key := range in.keys() {
				items = append(items, object{"key": key, "value": in.short()})
			}
			return send(http.MethodPost, "/-/set", object{"items": items}, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			var pairs []client.Pair
			for _, key := range in.keys() {
				pairs = append(pairs, client.Pair{Key: key, Value: []byte(in.short())})
			}
			return errorOf(c.SetMany(ctx, pairs))
		},
	}, {
		name: "transaction",
		redis: func(in input) (commands [][]string) {
			for _, key := range in.keys() {
				commands = append(commands, []string{"INCR", key})
			}
			return commands
		},
		http: func(send httpCall, in input) error {
			return send(http.MethodPost, "/-/transactions", transactionOf(in), nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			var txn client.Txn
			for _, key := range in.keys() {
				txn.Then = append(txn.Then, client.AddOp(key, 1))
			}
			return errorOf(c.Txn(ctx, txn))
		},
		line: func(in input) ([]string, string) {
			document, _ := json.Marshal(transactionOf(in)) // it has only strings and numbers
			return []string{"txn", "-"}, string(document)
		},
	}, {
		name: "scan",
		data: func(s size) (commands [][]string) {
			for i := range sweepKeys {
				commands = append(commands, []string{"SET", "key:" + strconv.Itoa(i), s.short()})
			}
			return commands
		},
		redis: func(in input) [][]string { return words("SCAN", "0", "COUNT", strconv.Itoa(in.batch)) },
		http: func(send httpCall, in input) error {
			return send(http.MethodGet, "/-/scan?limit="+strconv.Itoa(in.batch), nil, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			_, _, err := c.ScanPage(ctx, "", "", in.batch)
			return err
		},
	}}
}

// onCollection is a Redis command through all interfaces. fill returns the command that adds an element first.
func onCollection(name string, fill func(element string, i int) []string, args func(input) []string) feature {
	const key = "collection"
	return feature{
		name: name,
		data: func(s size) (commands [][]string) {
			for i := range s.elements {
				commands = append(commands, slices.Insert(fill("element:"+strconv.Itoa(i), i), 1, key))
			}
			return commands
		},
		redis: func(in input) [][]string { return words(slices.Concat([]string{name, key}, args(in))...) },
		http: func(send httpCall, in input) error {
			return send(http.MethodPost, "/-/collections/"+key, object{"name": name, "args": args(in)}, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			return errorOf(c.Command(ctx, name, key, args(in)...))
		},
		line: func(in input) ([]string, string) {
			return verb(slices.Concat([]string{"redis", name, key}, args(in))...)
		},
	}
}

func collectionFeatures() []feature {
	hash := func(element string, i int) []string { return []string{"HSET", element, strconv.Itoa(i)} }
	list := func(element string, _ int) []string { return []string{"RPUSH", element} }
	set := func(element string, _ int) []string { return []string{"SADD", element} }
	zset := func(element string, i int) []string { return []string{"ZADD", strconv.Itoa(i), element} }
	stream := func(element string, _ int) []string { return []string{"XADD", "*", "field", element} }
	one := func(in input) []string { return []string{in.element()} }
	first := func(in input) []string { return []string{"0", strconv.Itoa(in.batch - 1)} }
	return []feature{
		onCollection("HGET", hash, one),
		onCollection("HSET", hash, func(in input) []string { return []string{in.element(), in.fresh()} }),
		onCollection("LRANGE", list, first),
		onCollection("RPUSH", list, func(in input) []string { return []string{in.value} }),
		onCollection("SISMEMBER", set, one),
		onCollection("ZRANGE", zset, first),
		onCollection("ZADD", zset, func(in input) []string { return []string{strconv.Itoa(in.number), in.element()} }),
		onCollection("XRANGE", stream, func(in input) []string { return []string{"-", "+", "COUNT", strconv.Itoa(in.batch)} }),
		onCollection("XADD", stream, func(in input) []string { return []string{"*", "field", in.value} }),
	}
}

// workFeatures have no command in Redis. The rows locks and queues compare them with libraries.
func workFeatures() []feature {
	const manyUnits = 1_000_000_000
	type grant struct{ Token uint64 }
	return []feature{{
		name: "lock and unlock",
		http: func(send httpCall, in input) error {
			var granted grant
			if err := send(http.MethodPost, "/-/locks/"+in.fresh(), object{}, &granted); err != nil {
				return err
			}
			return send(http.MethodDelete, fmt.Sprint("/-/locks/", in.fresh(), "?token=", granted.Token), nil, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			granted, err := c.Acquire(ctx, in.fresh())
			if err != nil {
				return err
			}
			return c.Release(ctx, in.fresh(), granted.Token)
		},
		line: func(in input) ([]string, string) { return verb("lock", in.fresh(), "--", "true") },
	}, {
		name: "idempotent work",
		http: func(send httpCall, in input) error {
			var granted grant
			if err := send(http.MethodPost, "/-/idempotency/"+in.fresh(), object{}, &granted); err != nil {
				return err
			}
			return send(http.MethodPut, "/-/idempotency/"+in.fresh(), object{"token": granted.Token, "value": in.value}, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			work, err := c.Claim(ctx, in.fresh(), nil, time.Hour)
			if err != nil {
				return err
			}
			return work.Complete(ctx, []byte(in.value))
		},
		line: func(in input) ([]string, string) { return verb("once", in.fresh(), "--", "true") },
	}, {
		name: "rate limit",
		http: func(send httpCall, in input) error {
			return send(http.MethodPost, "/-/limits/"+in.element(), object{"rate": manyUnits, "per": "1h"}, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			return errorOf(c.Take(ctx, in.element(), 1, client.Rate{Units: manyUnits, Per: time.Hour}))
		},
		line: func(in input) ([]string, string) { return verb("limit", in.element(), fmt.Sprint(manyUnits, "/1h")) },
	}, {
		name: "push a job",
		http: func(send httpCall, in input) error {
			return send(http.MethodPost, "/-/queues/jobs", object{"value": in.value}, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			return errorOf(queue.New(c, "jobs").Push(ctx, queue.Job{Body: []byte(in.value)}))
		},
		line: func(in input) ([]string, string) { return verb("queue", "push", "jobs", in.value) },
	}, {
		name: "emit an event",
		http: func(send httpCall, in input) error {
			emit := object{"emit": object{"outbox": "events", "key": in.element(), "value": in.value}}
			return send(http.MethodPost, "/-/transactions", object{"then": []object{emit}}, nil)
		},
		native: func(ctx context.Context, c *client.Client, in input) error {
			return errorOf(c.OutboxAt("events").Emit(ctx, in.element(), []byte(in.value)))
		},
		line: func(in input) ([]string, string) { return verb("outbox", "emit", "events", in.element(), in.value) },
	}}
}
