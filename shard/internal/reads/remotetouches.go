package reads

import (
	"context"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/touches"
)

// Most reads count at the replica that answers them. This file is for uses that only a front knows of, such as the Redis command TOUCH.

// remoteTouchParts is how many messages of a group may wait. Further keys are dropped, which happens only while its leader is silent.
const remoteTouchParts = 16

// remoteTouches are the uses of keys in groups that have no replica here.
type remoteTouches struct {
	mu      sync.Mutex
	waiting map[uint64]*touches.List // by group, while its sender runs
}

// Touch implements shard.Replicas.Touch.
func (rd *Reader) Touch(key []byte) {
	m := rd.Map()
	group := m.GroupOf(m.SlotOf(key))
	if r := rd.Replicas.Reads(group); r != nil {
		r.group.FSM.Reads().View(key, rd.Clock(), r.hint, func(v op.GroupView) { op.Stat{Key: key}.Read(v) }) // as a read, so the forecast sees it
		return
	}
	t := &rd.remoteTouches
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiting[group] == nil {
		started := rd.Background.Start(func() { rd.sendRemoteTouches(group) })
		if !started {
			return
		}
		t.waiting[group] = &touches.List{MaxParts: remoteTouchParts}
	}
	t.waiting[group].Add(key)
}

func (rd *Reader) sendRemoteTouches(group uint64) {
	for {
		time.Sleep(touchDelay)
		parts := rd.remoteTouches.take(group)
		if len(parts) == 0 {
			return
		}
		leader, leadership := rd.Leaders.Of(group)
		ctx, cancel := context.WithTimeout(leadership, consensus.ReadTimeout)
		for i := 0; i < len(parts) && leader != ""; i++ {
			sendTouches(ctx, rd.Peers, leader, TouchRequest{Group: group, Keys: parts[i]})
		}
		cancel()
	}
}

// take returns nothing if the group's sender must end.
func (t *remoteTouches) take(group uint64) (parts [][][]byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	parts = t.waiting[group].Parts
	t.waiting[group].Parts = nil
	if len(parts) == 0 {
		delete(t.waiting, group)
	}
	return parts
}
