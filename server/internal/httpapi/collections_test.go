package httpapi

import (
	"fmt"
	"strings"
	"testing"
)

// TestCollectionsInJSON goes on with the same collections from line to line.
func TestCollectionsInJSON(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	f.put("text", "5", 0)
	c := f.dial()
	const h, txn = "/-/collections/h", "/-/transactions"
	for _, test := range []struct {
		method, target, body string
		status               int
		want                 string // "" is any
	}{
		{"POST", h, `{"name":"HSET","args":["name","ann","city","Oslo"],"ttl":"1h"}`, 200, `{"found":true,"version":2,"number":2}`},
		{"GET", h, "", 200, `{"type":"hash","list":[["city","Oslo"],["name","ann"]]}`},
		{"POST", h, `{"name":"hget","args":["city"]}`, 200, `{"found":true,"version":2,"value":"Oslo"}`},
		{"POST", h, `{"name":"hget","args":["x"]}`, 200, `{"found":false,"version":2}`},
		{"POST", h, `{"name":"hmget","args":["x","city"]}`, 200, `{"found":true,"version":2,"list":[null,"Oslo"]}`},
		{"POST", h, `{"name":"hgetall"}`, 200, `{"found":true,"version":2,"list":[["name","ann"],["city","Oslo"]]}`},
		{"POST", "/-/collections/b", `{"name":"sadd","args_base64":["/w=="]}`, 200, ""},
		{"GET", "/-/collections/b", "", 200, `{"type":"set","list_base64":["/w=="]}`},
		{"POST", "/-/collections/b", `{"name":"smismember","args":["x"]}`, 200, `{"found":true,"version":1,"list":[false]}`},
		{"POST", "/-/collections/z", `{"name":"zadd","args":["2.5","ann","1","bob"]}`, 200, ""},
		{"GET", "/-/collections/z", "", 200, `{"type":"zset","list":[["bob","1"],["ann","2.5"]]}`},
		{"POST", "/-/collections/x", `{"name":"xadd","args":["7-1","job","1"]}`, 200, `{"found":true,"version":1,"value":"7-1"}`},
		{"GET", "/-/collections/x", "", 200, `{"type":"stream","list":[["7-1",["job","1"]]]}`},
		{"GET", "/-/collections/none", "", 404, ""},
		{"GET", "/-/collections/text", "", 409, ""},
		{"GET", h + "?cursor=*", "", 400, ""},
		{"POST", h, `{"name":"lpush","args":["x"]}`, 409, ""},
		{"POST", h, `{"name":"get"}`, 422, ""},
		{"POST", h, `{"name":"hset","args":["a"],"args_base64":["YQ=="]}`, 422, ""},
		{
			"POST", txn, `{"if":[{"key":"h","command":{"name":"hget","args":["city"]},"value":"Oslo"},{"key":"h","command":{"name":"hlen"},"at_most":9}],
				"then":[{"command":{"key":"h","name":"hincrby","args":["n","3"]}},{"set":{"key":"other","value":"v"}},{"command":{"key":"h","name":"hkeys"}}]}`,
			200, `{"met":true,"results":[{"key":"h","found":true,"version":3,"number":3},{"key":"other","found":false,"version":1},{"key":"h","found":true,"version":3,"list":["name","city","n"]}]}`,
		},
		{"POST", txn, `{"if":[{"key":"h","command":{"name":"hget","args":["city"]},"value":"Rome"}],"then":[{"delete":{"key":"h"}}]}`, 200, `{"met":false,"standing":[{"key":"h","found":true,"version":3,"ttl_ms":`},
		{"POST", txn, `{"if":[{"key":"h","command":{"name":"hget","args":["city"]}}]}`, 422, ""},
		{"POST", txn, `{"if":[{"key":"h","at_most":5}]}`, 422, ""},
		{"POST", txn, `{"if":[{"key":"h","command":{"name":"hgetall"},"value":"x"}]}`, 422, ""},
	} {
		r := c.send(test.method, test.target, test.body)
		if r.status != test.status || !strings.HasPrefix(r.body, strings.TrimSuffix(test.want, "}")) {
			t.Errorf("%s %s %s: %d %s\nwant %d %s", test.method, test.target, test.body, r.status, r.body, test.status, test.want)
		}
	}
}

// TestCollectionsHaveConditions and all else that requests on a key have.
func TestCollectionsHaveConditions(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	const target, push = "/-/collections/l", `{"name":"rpush","args":["a"]}`
	first := c.send("POST", target, push, "If-None-Match: *")
	tag := first.header.Get("ETag")
	if first.status != 200 || tag != `"1"` {
		t.Fatalf("%+v", first)
	}
	c.send("POST", target, push, "If-None-Match: *").wantProblem(t, 412, "precondition")
	c.send("POST", target, `{"name":"llen"}`, `If-Match: "9"`).wantProblem(t, 412, "precondition")
	c.send("GET", target, "", `If-Match: "9"`).wantProblem(t, 412, "precondition")
	if r := c.send("GET", target, "", "If-None-Match: "+tag); r.status != 304 {
		t.Errorf("unchanged: %+v", r)
	}
	for range 2 { // done once
		c.send("POST", target, push, "If-Match: "+tag, "Idempotency-Key: second").want(t, 200, `{"found":true,"version":2,"number":2}`)
	}
}

// TestPagesOfCollectionsFollowEachOther, and end after about 1 MiB.
func TestPagesOfCollectionsFollowEachOther(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	large := strings.Repeat("v", 600<<10)
	for range 3 {
		c.send("POST", "/-/collections/l", `{"name":"rpush","args":["`+large+`"]}`)
	}
	next, sizes := "", []int{}
	for range 9 {
		r := c.send("GET", "/-/collections/l?limit=5&cursor="+next, "")
		sizes = append(sizes, strings.Count(r.body, large))
		_, rest, more := strings.Cut(r.body, `"next":"`)
		if !more {
			break
		}
		next, _, _ = strings.Cut(rest, `"`)
	}
	if fmt.Sprint(sizes) != "[2 1]" {
		t.Errorf("pages of %v elements, want [2 1]", sizes)
	}
}
