package limits

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// generalProbes are those of data, of clusters, and of Go and HTTP clients.
func generalProbes() map[string][]probe {
	return map[string][]probe{
		"key": {
			{forms: allForms, try: func(c *session, n int) error { return c.try("SET", key+text(n-len(key)), 1) }},
			{forms: allForms, try: func(c *session, n int) error { return c.try("HGET", text(n-len(key))+key, 1) }},
		},
		"string or bitmap": {
			{cost: vast, try: longString},
			{forms: allForms, try: func(c *session, n int) error {
				c.must("SETRANGE", key, n-2, "x")
				return c.expect(n, "APPEND", key, "x")
			}},
		},
		"element of a collection": {{cost: heavy, forms: allForms, try: func(c *session, n int) error { return c.expect(1, "HSET", key, "field", text(n)) }}},
		"entry of a stream, with all its fields": {{cost: huge, forms: allForms, overhead: 1 << 10, try: func(c *session, n int) error {
			return c.try("XADD", key, "*", "a", text(n/2), "b", text(n-n/2))
		}}},
		"value": {{cost: heavy, try: func(c *session, n int) error {
			return c.txn(client.Txn{Then: []client.Op{client.SetOp(key, []byte(text(n)))}})
		}}},
		"member of a set or sorted set": {
			{cost: huge, forms: allForms, try: func(c *session, n int) error { return c.expect(1, "ZADD", key, 1, text(n)) }},
			{cost: vast, try: longMembers},
		},
		"hash field with its value, if the name has over 5 MiB": {
			{cost: huge, forms: allForms, try: func(c *session, n int) error { return c.expect(1, "HSET", key, text(n-1), 1) }},
		},
		"name of a consumer or consumer group": {
			{cost: huge, forms: allForms, try: func(c *session, n int) error { return c.try("XGROUP", "CREATE", key, text(n), 0, "MKSTREAM") }},
			{cost: huge, forms: allForms, try: func(c *session, n int) error {
				if err := c.try("XGROUP", "CREATE", key, "group", 0, "MKSTREAM"); err != nil {
					return err
				}
				return c.expect(1, "XGROUP", "CREATECONSUMER", key, "group", text(n))
			}},
		},
		"compares in a transaction":                                {{cost: huge, try: manyCompares}},
		"operations in a transaction":                              {{cost: huge, try: manyOperations}},
		"keys and values in a transaction":                         {{cost: huge, overhead: 16 << 10, try: largeTransaction(nil)}},
		"keys and values in a transaction with `Else`":             {{cost: heavy, spare: op.MaxKey, try: largeTransaction([]client.Op{client.GetOp(key)})}},
		"results of a transaction or of a command on a collection": {{cost: heavy, spare: op.MaxKey, try: largeResults}},
		"arguments of a command on a collection": {{cost: heavy, try: func(c *session, n int) error {
			return c.txn(client.Txn{Then: []client.Op{client.CommandOp("srem", key, make([]string, n)...)}})
		}}},
		"nodes":                     {{try: func(_ *session, n int) error { return planCluster(n, 1, 3) }}},
		"groups":                    {{try: func(_ *session, n int) error { return planCluster(3, n, 3) }}},
		"voting replicas per group": {{try: func(_ *session, n int) error { return planCluster(n+1, 1, n|1) }}},
	}
}

func longString(c *session, n int) error {
	c.must("CONFIG", "SET", "max-bytes", 2*n)
	return c.oversized("SET", key, text(n))
}

// longMembers fills inner pages with long keys.
func longMembers(c *session, n int) error {
	const members = 3
	c.must("CONFIG", "SET", "max-bytes", 16*n)
	for i := range members {
		if err := c.expect(1, "SADD", key, text(n-1)+fmt.Sprint(i)); err != nil {
			return err
		}
	}
	return c.expect(members*n, "SMEMBERS", key)
}

func (c *session) txn(t client.Txn) error {
	ctx, cancel := context.WithTimeout(c.Context(), patience)
	defer cancel()
	_, err := c.cluster.native.Txn(ctx, t)
	return err
}

func manyCompares(c *session, n int) error {
	var t client.Txn
	for i := range n {
		t.If = append(t.If, client.When(fmt.Sprint(key, i), client.IfAbsent()))
	}
	return c.txn(t)
}

func manyOperations(c *session, n int) error {
	var t client.Txn
	for i := range n {
		t.Then = append(t.Then, client.SetOp(fmt.Sprint(key, i), nil))
	}
	return c.txn(t)
}

func largeTransaction(otherwise []client.Op) func(*session, int) error {
	return func(c *session, n int) error {
		t := client.Txn{If: []client.Compare{client.When(key, client.IfAbsent())}, Else: otherwise}
		for i, value := range pieces(n, mib) {
			t.Then = append(t.Then, client.SetOp(fmt.Sprint(key, i), []byte(value.(string))))
		}
		return c.txn(t)
	}
}

func largeResults(c *session, n int) error {
	const times = 16
	c.must("SET", key, text((n+times-1)/times))
	return c.txn(client.Txn{Then: slices.Repeat([]client.Op{client.GetOp(key)}, times)})
}

// planCluster makes the map of a cluster, as its first nodes do.
func planCluster(nodes, groups, replicas int) error {
	var members []placement.Node
	for i := range nodes {
		id := fmt.Sprintf("n%03d", i)
		members = append(members, placement.Node{ID: id, Incarnation: id, Native: id + ":1", Peer: id + ":2"})
	}
	_, err := placement.New("cluster", members, groups, replicas, placement.Settings{})
	return err
}
