package undo

import (
	"testing"

	"github.com/ringraft/ringraft/server"
)

func TestMarkersAreToldFromLocks(t *testing.T) {
	const token = "6f1c1a0e-3b9d-4c57-a3f2-0d5e8b7a9c41"
	for want, pairs := range map[bool][][2]string{
		true: {
			{"code:ann", "493817"}, {"order:7", "1"}, {"mail:7", "sent"}, {"event:7", ""}, {"bull:mails:de:7", token},
			{"@db3:dedupe:7", token}, {"block:7", "1"}, {"clock", "1"}, {"release:7", "true"}, {"lockout:ann", "3"},
		},
		false: {
			{"report", token}, {"report", "token"}, {"report", "1798462950123"}, {"report", "web-1:4711"}, {"bull:mails:7:lock", token},
			{"lock:report", "1"}, {"cron_lock", "true"}, {"reportLock", "1"}, {"LOCK.7", "1"}, {"redlock:7", "1"}, {"leader", "4711"},
			{"dedup:mutex", "1"},
		},
	} {
		for _, pair := range pairs {
			if got := looksLikeMarker([]byte(pair[0]), []byte(pair[1])); got != want {
				t.Errorf("%q: got %t, want %t", pair, got, want)
			}
		}
	}
}

func TestOnlyMarkersThatNobodyHasReleasedComeBack(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	for key, value := range map[string]string{"marker": "1", "released": "1", "again": "1", "late": "1", "held": "token"} {
		c.do("SET", key, value, "NX", "EX", 900)
	}
	c.do("SET", "expired", 1, "NX", "EX", 100)
	past := c.save()
	deadline := c.do("PEXPIRETIME", "marker")
	c.do("FLUSHALL")
	c.do("SET", "again", 2, "NX", "EX", 900)
	c.ahead.Add(200_000)
	planWith := func(scope Scope, complete bool) *Plan {
		releases := func(visit func([]byte)) (bool, error) {
			visit([]byte("released"))
			return complete, nil
		}
		plan, err := NewPlan(t.Context(), c.client, scope, past.read, past.at, &Options{Releases: releases})
		c.must(err)
		c.Cleanup(func() { plan.Close() })
		return plan
	}
	c.expectCounts(planWith(everything, false).Counts, Counts{Locks: 6})
	plan := planWith(everything, true)
	if plan.Restored != 2 || plan.Withheld != 2 || len(plan.WithheldSamples) != 2 {
		t.Errorf("got %+v, want 2 restored and 2 withheld keys", plan.Report)
	}
	c.do("SET", "late", 2)
	c.apply(plan, Counts{Restored: 1, Kept: 1, Locks: 4})
	c.expect("[1 <nil> 2 2 <nil> <nil>]", "MGET", "marker", "released", "again", "late", "held", "expired")
	c.expect(deadline, "PEXPIRETIME", "marker")

	c.apply(planWith(Scope{WithLocks: true}, true), Counts{Restored: 2, Unchanged: 1, Locks: 3})
	c.expect("[1 2 token <nil>]", "MGET", "released", "again", "held", "expired")
}

func TestLocksThatTheNodeDoesNotKnowStayAbsent(t *testing.T) {
	const token = "6f1c1a0e-3b9d-4c57-a3f2-0d5e8b7a9c41:7"
	c := newCluster(t, server.LocalConfig{})
	c.do("SET", "bull:mails:7:lock", token, "EX", 900)
	c.do("SETNX", "lock:report", 1)
	c.do("SET", "session:7", token, "EX", 900)
	c.do("SET", "door:lock", "open", "EX", 900)
	c.do("SET", "lock:serial", token)
	past := c.save()
	c.do("FLUSHALL")
	c.expectCounts(c.undo(everything, past), Counts{Restored: 3, Locks: 2})
	c.expect("0", "EXISTS", "bull:mails:7:lock", "lock:report")
	c.expectCounts(c.undo(Scope{WithLocks: true}, past), Counts{Restored: 2, Unchanged: 3})
}
