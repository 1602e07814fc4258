package exec

import "context"

// Message is published once its transaction has succeeded.
type Message struct {
	Shard            bool
	Channel, Message []byte
	Monitors         bool // it is a line for MONITOR, and has no channel
}

// Publish adds a message. It keeps its memory.
func (t *Tx) Publish(m Message) {
	if t.Hold(len(m.Channel) + len(m.Message) + entryCost) {
		t.messages = append(t.messages, m)
	}
}

type channel struct {
	shard bool
	name  string
}

// Receivers returns how many clients would get a message. count asks all nodes, so a run calls it once for each channel.
func (t *Tx) Receivers(m Message, count func(ctx context.Context, shard bool, channel []byte) int64) int64 {
	c := channel{m.Shard, string(m.Channel)}
	n, known := t.receivers[c]
	if known {
		return n
	}
	if t.receivers == nil {
		t.receivers = map[channel]int64{}
	}
	if n = count(t.ctx, m.Shard, m.Channel); t.ctx.Err() == nil { // else answers may be missing
		t.receivers[c] = n
	}
	return n
}
