package pubsub

import (
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

func TestRecentSkippedFencesAreSentOnceAfterNewTopics(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var s skippedFences
		s.add(op.GroupIndex{Group: 1, Index: 100})
		s.add(op.GroupIndex{Group: 2, Index: 100})
		time.Sleep(maxRetryTime + time.Second)
		want := []op.GroupIndex{{Group: 3, Index: 9}, {Group: 2, Index: 5}}
		s.add(op.GroupIndex{Group: 3, Index: 7})
		s.add(want[0])
		s.add(op.GroupIndex{Group: 3, Index: 8})
		s.add(want[1])
		if s.takeDue() != nil {
			t.Error("fences are due without new topics")
		}
		s.noteNewTopics()
		var got []op.GroupIndex
		for _, m := range s.takeDue().messages {
			got = append(got, *m.Commit)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got the fences %v, want %v", got, want)
		}
		s.noteNewTopics()
		if s.takeDue() != nil {
			t.Error("fences are due twice")
		}
	})
}
