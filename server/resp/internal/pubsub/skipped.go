package pubsub

import (
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// A node without subscribers for a commit gets no fence. If its replica is behind, a client can still subscribe there before the commit
// arrives. So the skipped fences go in front of the first message after the node's topics may have changed.

// skippedFences has the last skipped fence of each group. The directory's lock guards it.
type skippedFences struct {
	fences []skippedFence // the oldest first
	due    bool
}

type skippedFence struct {
	commit op.GroupIndex
	time   time.Time
}

func (s *skippedFences) add(commit op.GroupIndex) {
	i := slices.IndexFunc(s.fences, func(f skippedFence) bool { return f.commit.Group == commit.Group })
	if i >= 0 {
		if s.fences[i].currentIndex() > commit.Index {
			return
		}
		s.fences = slices.Delete(s.fences, i, i+1)
	}
	s.fences = append(s.fences, skippedFence{commit, time.Now()})
}

// currentIndex is 0 once the fence is too old for a link. A recovery may have rewound its log meanwhile.
func (f skippedFence) currentIndex() uint64 {
	if time.Since(f.time) > maxRetryTime {
		return 0
	}
	return f.commit.Index
}

func (s *skippedFences) noteNewTopics() { s.due = len(s.fences) > 0 }

// takeDue returns the fences that the node must get now, or nil.
func (s *skippedFences) takeDue() *parcel {
	if !s.due {
		return nil
	}
	p := newParcel()
	for i, f := range s.fences {
		if f.currentIndex() != 0 {
			p.add(i, Message{Kind: commitFence, Commit: &f.commit}, Answer{})
		}
	}
	*s = skippedFences{}
	if len(p.messages) == 0 {
		return nil
	}
	return p
}
