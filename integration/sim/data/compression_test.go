package data

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
)

const cachedLength, cachedKeys = 550, 1000

func cachedKey(prefix string, i int) []byte { return fmt.Append(nil, prefix, i) }

// writeCached writes enough values for a dictionary, and waits until that is learned.
func writeCached(c *simcluster.Cluster, prefix string, model cachevalue.Model) {
	var o op.MSet
	for i, value := range model.Values(cachedKeys, cachedLength) {
		o.Pairs = append(o.Pairs, op.Pair{Key: cachedKey(prefix, i), Value: value})
	}
	c.Do(o, op.Local)
	time.Sleep(3 * time.Second)
}

// storedBytes writes one more value, and returns how many bytes that takes.
func storedBytes(t *testing.T, c *simcluster.Cluster, prefix string, model cachevalue.Model) int64 {
	t.Helper()
	key, value := cachedKey(prefix, 0), model.Value(1<<20, cachedLength)
	c.Do(op.Set{Key: key, Value: value}, op.Local)
	if got := c.Do(op.Get{Key: key}, op.Fresh).Value; !bytes.Equal(got, value) {
		t.Fatalf("%s is %q", key, got)
	}
	res := c.Do(op.Stat{Key: key}, op.Fresh)
	return op.Stat{}.StoredBytes(&res)
}

// TestSimDictionariesComeAndGoWithoutAnOperator follows two tenants through a failover, a new kind of values, a flush, and the end of
// their rules.
func TestSimDictionariesComeAndGoWithoutAnOperator(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		want := func(when string, dictionaries int, shrinks map[string]cachevalue.Model) {
			t.Helper()
			if got := len(c.Dictionaries(c.Leader(1))); got != dictionaries {
				t.Fatalf("%s: %d dictionaries, want %d", when, got, dictionaries)
			}
			for prefix, model := range shrinks {
				if stored := storedBytes(t, c, prefix, model); stored > cachedLength/3 {
					t.Fatalf("%s: a value under %s takes %d bytes", when, prefix, stored)
				}
			}
		}
		for _, prefix := range []string{"a:", "b:"} {
			c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: prefix, Compress: true}}, op.Local)
		}
		time.Sleep(time.Second)
		writeCached(c, "plain:", 1)
		writeCached(c, "a:", 1)
		want("with one tenant", 1, map[string]cachevalue.Model{"a:": 1})
		if other, plain := storedBytes(t, c, "b:", 1), storedBytes(t, c, "plain:", 1); other < cachedLength/2 || plain != cachedLength {
			t.Fatalf("the same value takes %d bytes under another rule, and %d without one", other, plain)
		}
		writeCached(c, "b:", 1)
		want("with two tenants", 2, map[string]cachevalue.Model{"a:": 1, "b:": 1})

		leader := c.Leader(1)
		c.Halt(leader)
		time.Sleep(5 * time.Second)
		c.Restart(leader)
		time.Sleep(5 * time.Second)
		want("after a failover", 2, map[string]cachevalue.Model{"a:": 1, "b:": 1})

		for _, model := range []cachevalue.Model{1, 2, 2, 2, 2} {
			writeCached(c, "a:", model)
		}
		want("after all values of a tenant have changed", 2, map[string]cachevalue.Model{"a:": 2, "b:": 1})

		c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "b:"}}, op.Local)
		time.Sleep(time.Minute)
		want("while old values remain", 2, nil)
		writeCached(c, "b:", 1)
		want("after they are replaced", 1, nil)

		c.Do(op.Flush{Slots: []uint16{0}, Databases: 1}, op.Local)
		time.Sleep(10 * time.Second)
		want("after a flush", 0, nil)
		c.CheckDigests()
	})
}
