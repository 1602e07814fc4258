package pubsub

import (
	"maps"
	"time"
)

// A commit with an unknown outcome has no log index, and so no fence. Its client may publish again, and nobody can wait for a commit that
// may never come. So the client's connection begins a new epoch. If a message of an earlier epoch arrives behind one of a later epoch, its
// subscribers are disconnected.

// epochTime is how long a node remembers a publisher after its last message. It is far more than maxOutage.
const epochTime = 10 * time.Minute

// publisherEpochs has the publishers that have left their first epoch. The broker's lock guards it.
type publisherEpochs map[uint64]deliveredEpoch

type deliveredEpoch struct {
	epoch uint64
	time  time.Time
}

// overtaken reports whether a subscriber at this node has got a later message of the same publisher.
func (all publisherEpochs) overtaken(m Message) bool { return m.Epoch < all[m.Publisher].epoch }

func (all publisherEpochs) noteDelivered(m Message) {
	if m.Epoch > 0 {
		all[m.Publisher] = deliveredEpoch{m.Epoch, time.Now()}
	}
}

func (all publisherEpochs) expire() {
	maps.DeleteFunc(all, func(_ uint64, last deliveredEpoch) bool { return time.Since(last.time) > epochTime })
}
