package redisclients

import (
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// slowestScan is longer than the period in which any client reloads its slot table.
const slowestScan = 7 * time.Second

// rebalancedRedis is the control of the single port. There, a master can gain slots while it passes others to a new master.
type rebalancedRedis struct{ *redisCluster }

// split makes a master trade all its slots for that of the news, and then a part of them for those of the clients' keys.
func (s rebalancedRedis) split() {
	source := s.nodes[0] // the master of the news
	trader := s.addMaster()
	heirs := []*fleetNode{s.addMaster(), s.addMaster(), s.addMaster()}
	news := s.slotOf(newsChannel)
	s.moveSlot(news-1, source, trader)
	<-time.After(slowestScan)

	s.moveSlot(news, source, trader)
	s.moveSlot(news+1, source, trader)
	s.moveSlot(news-1, trader, heirs[0])
	<-time.After(2 * slowestScan)

	s.moveSlot(news, trader, heirs[1])
	for slot := range s.writtenSlots(source) {
		s.moveSlot(slot, source, trader)
	}
	<-time.After(slowestScan)
	s.moveSlot(news+1, trader, heirs[2])
	<-time.After(slowestScan)
}

func (s rebalancedRedis) addMaster() *fleetNode {
	n := s.addServer()
	s.manage("add-node", n.redis, s.nodes[0].redis)
	s.shards++
	s.awaitHealth()
	return n
}

func (s rebalancedRedis) mustDo(n *fleetNode, args ...any) any {
	reply, err := s.do(n, args...).Result()
	if err != nil {
		s.t.Fatalf("%v: %v", args, err)
	}
	return reply
}

func (s rebalancedRedis) slotOf(key any) int64 {
	return s.mustDo(s.nodes[0], "CLUSTER", "KEYSLOT", key).(int64)
}

// writtenSlots returns those of the writers with default options. They are few, so that all move between two scans.
func (s rebalancedRedis) writtenSlots(n *fleetNode) map[int64]bool {
	slots := map[int64]bool{}
	for _, key := range s.mustDo(n, "KEYS", "*-defaults:[0-7]").([]any) {
		slots[s.slotOf(key)] = true
	}
	return slots
}

// moveSlot takes the steps of redis-cli --cluster reshard.
func (s rebalancedRedis) moveSlot(slot int64, from, to *fleetNode) {
	target := s.idOf(to)
	s.mustDo(to, "CLUSTER", "SETSLOT", slot, "IMPORTING", s.idOf(from))
	s.mustDo(from, "CLUSTER", "SETSLOT", slot, "MIGRATING", target)
	for _, key := range s.mustDo(from, "CLUSTER", "GETKEYSINSLOT", slot, 1000).([]any) {
		s.mustDo(from, "MIGRATE", cluster.Localhost, portOf(to.redis), key, 0, patience.Milliseconds(), "AUTH", firstPassword)
	}
	s.mustDo(to, "CLUSTER", "SETSLOT", slot, "NODE", target)
	s.mustDo(from, "CLUSTER", "SETSLOT", slot, "NODE", target)
}
