package undo

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server"
)

// awaitSettings returns when all groups have the settings and rules of the cluster map.
func (c *cluster) awaitSettings() {
	placed, err := c.client.Map(c.Context())
	c.must(err)
	for range 100_000 {
		nodes, err := direct.Of(c.client).Status(c.Context())
		c.must(err)
		lags := func(r clusterop.ReplicaStatus) bool {
			return r.Group != 0 && (r.Rules.Epoch < placed.Epoch || r.Rules.Applying)
		}
		if !slices.ContainsFunc(nodes[0].Replicas, lags) {
			return
		}
	}
	c.Fatal("the groups lack the settings")
}

func (c *cluster) configure(name, value string) {
	c.must(direct.Of(c.client).SetConfig(c.Context(), name, value))
}

// push appends elements of 1 KB.
func (c *cluster) push(key, letter string, elements int) {
	c.do("RPUSH", append([]any{key}, slices.Repeat([]any{strings.Repeat(letter, 1000)}, elements)...)...)
}

func (c *cluster) expectRefusal(scope Scope, past instant, want string) {
	c.Helper()
	_, err := NewPlan(c.Context(), c.client, scope, past.read, past.at, nil)
	if !errors.Is(err, client.ErrConditionNotMet) || !strings.Contains(err.Error(), want) {
		c.Errorf("err = %v, want a refusal with %q", err, want)
	}
}

func TestDeletionsMakeRoom(t *testing.T) {
	for message, limit := range map[string]func(*cluster){
		"1.0 MiB; raise max-bytes": func(c *cluster) { c.configure("max-bytes", "1MiB") },
		`quota of "a:"`: func(c *cluster) {
			c.must(c.client.SetRule(c.Context(), rule.Rule{Prefix: "a:", MaxBytes: 1 << 20}, false))
		},
	} {
		t.Run(message, func(t *testing.T) {
			c := newCluster(t, server.LocalConfig{Groups: 1})
			limit(c)
			c.awaitSettings()
			c.do("SET", "a:bystander", 1)
			c.do("SET", "a:old", make([]byte, 600_000))
			past := c.save()
			c.do("DEL", "a:old")
			c.do("SET", "a:new", make([]byte, 600_000))
			c.expectRefusal(Scope{MissingOnly: true}, past, message)
			c.expectCounts(c.undo(everything, past), Counts{Restored: 1, Deleted: 1, Unchanged: 1})
			c.do("FLUSHALL")
			c.expectCounts(c.undo(everything, past), Counts{Restored: 2})
		})
	}
}

func TestAFullCacheComesBackIfItMayEvict(t *testing.T) {
	for name, limit := range map[string]func(*cluster){
		"group": func(c *cluster) { c.configure("max-bytes", "1MiB") },
		"quota": func(c *cluster) {
			c.must(c.client.SetRule(c.Context(), rule.Rule{Prefix: "a:", MaxBytes: 1 << 20}, false))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, server.LocalConfig{Groups: 1})
			limit(c)
			c.configure("maxmemory-policy", "volatile-lru")
			c.awaitSettings()
			c.push("a:jobs", "x", 50)
			for i := range 150 {
				c.do("SET", fmt.Sprint("a:", i), make([]byte, 10_000), "EX", 86400)
			}
			past := c.save()
			c.do("FLUSHALL")
			c.do("SET", "a:new", make([]byte, 50_000))
			c.expectRefusal(Scope{MissingOnly: true}, past, "--may-evict")

			evicting := Scope{MissingOnly: true, MayEvict: true}
			plan := c.plan(evicting, past)
			c.apply(plan, plan.Counts)
			keys, err := strconv.ParseInt(c.do("DBSIZE"), 10, 64)
			c.must(err)
			if keys < plan.Restored-10 {
				t.Errorf("%d of %d restored keys are left; the new key displaces only a few", keys, plan.Restored)
			}
			if got := c.do("LLEN", "a:jobs") + " " + c.do("STRLEN", "a:new"); got != "50 50000" {
				t.Errorf("the keys without a TTL have the lengths %s, want 50 50000", got)
			}

			c.configure("maxmemory-policy", "noeviction")
			c.awaitSettings()
			c.do("FLUSHALL")
			c.do("SET", "a:new", make([]byte, 50_000))
			c.expectRefusal(evicting, past, "or undo fewer keys")
		})
	}
}

func TestRevertedCollectionsNeedRoomOnlyOnce(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	placed, err := c.client.Map(t.Context())
	c.must(err)
	byGroup := map[uint64]string{}
	for _, key := range strings.Split("abcdefgh", "") {
		byGroup[placed.Slots[op.XXHash.SlotOf([]byte(key))]] = key
	}
	for _, key := range byGroup {
		c.do("SET", "{"+key+"}bystander", 1)
		c.push(key, "x", 700)
	}
	past := c.save()
	for _, key := range byGroup {
		c.do("LSET", key, 0, "y")
	}
	c.configure("max-bytes", "1MiB")
	c.awaitSettings()
	c.expectCounts(c.undo(everything, past), Counts{Reverted: 2, Unchanged: 2})
}

func TestValuesOverTheLimitAreRefused(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("SET", "string", make([]byte, 5000))
	c.do("SETRANGE", "paged", 99_999, "x")
	c.do("HSET", "hash", "f", make([]byte, 6000))
	c.push("list", "x", 10)
	past := c.save()
	c.do("FLUSHALL")
	c.configure("max-value-bytes", "4KiB")
	c.expectRefusal(Scope{Prefix: []byte("string")}, past, "5000 bytes, and the limit is 4096")
	c.expectRefusal(Scope{Prefix: []byte("paged")}, past, "100000 bytes")
	c.expectRefusal(Scope{Prefix: []byte("hash")}, past, "6000 bytes")
	c.expectCounts(c.undo(Scope{Prefix: []byte("list")}, past), Counts{Restored: 1})
}
