package server

import (
	"runtime/metrics"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file keeps connections and their socket buffers within Config.ProcessMemory. Neither evicts a key.
// See docs/decisions/0096-memory-of-nodes.md.

// The pause between two sweeps grows with the sockets, so that sweeps take little of a core.
const (
	leastSweepPause = 100 * time.Millisecond
	pausePerSocket  = 50 * time.Microsecond
)

// limitConnections runs until the node ends.
func (n *Node) limitConnections() {
	var stalledWarnings, surplusWarnings stream.Throttle
	for n.ctx.Err() == nil {
		count, bytes := n.sockets.Sweep()
		stalled := n.resetStalled(bytes)
		if stalled > 0 && stalledWarnings.Allow() {
			n.log.Warn("connections closed: their socket buffers exceed the node's memory; check these clients, or raise --memory", "closed", stalled, "bytes", bytes)
		}
		surplus := n.adjustPlaces()
		if surplus > 0 && surplusWarnings.Allow() {
			n.log.Warn("the newest connections were closed: keys need their memory; look for connection leaks, raise --memory, or lower maxmemory", "closed", surplus)
		}
		tasks.Pause(n.ctx, max(leastSweepPause, time.Duration(count)*pausePerSocket))
	}
}

func (n *Node) resetStalled(socketBytes int64) (closed int) {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	excess := socketBytes - n.cfg.shares().SocketLimit(int64(samples[0].Value.Uint64()-samples[1].Value.Uint64()))
	if excess <= 0 {
		return 0
	}
	return n.sockets.ResetStalled(excess)
}

// adjustPlaces lends free memory to connections, and takes it back when the records need it.
func (n *Node) adjustPlaces() (closed int) {
	toOpen, toKeep := n.cfg.shares().ForConnections(n.shard.Front().RecordUse())
	n.places.SetAffordable(int(toOpen / n.connectionCost()))
	borrowed, others := n.places.Borrowed()
	kept := int(toKeep / n.connectionCost())
	if borrowed <= kept {
		return 0
	}
	return n.sockets.ResetNewest(others + kept)
}

// connectionCost returns the bytes that an idle connection takes.
func (n *Node) connectionCost() int64 {
	if len(n.allCerts) > 0 {
		return placeMemory
	}
	return idleMemory
}

// borrowedMemory returns the bytes that connections have outside Config.ClientMemory.
func (n *Node) borrowedMemory() int64 {
	borrowed, _ := n.places.Borrowed()
	return int64(borrowed) * n.connectionCost()
}
