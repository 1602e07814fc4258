package peer

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestHeartbeatsDoNotWaitForAnAppendOfTheirTerm(t *testing.T) {
	for name, test := range map[string]struct {
		term     uint64
		after    time.Duration // the append has arrived
		answered bool
	}{
		"the same term":     {term: 2, after: time.Second, answered: true},
		"a deposed leader":  {term: 1, after: time.Second},
		"a new leader":      {term: 3, after: time.Second},
		"a disk that hangs": {term: 2, after: appendTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				w := newFabricTown()
				a, b := w.node(t, Config{Self: in("a")}), w.node(t, Config{Self: in("b")})
				synced := make(chan struct{})
				serveRaft(t, b.Transport("b/0/1", nil), func(rpc raft.RPC) (any, error) {
					if len(rpc.Command.(*raft.AppendEntriesRequest).Entries) == 0 {
						return nil, errors.New("from Raft")
					}
					<-synced
					return accept(rpc)
				})
				var appending sync.WaitGroup
				appending.Go(func() {
					request := &raft.AppendEntriesRequest{Term: 2, Entries: []*raft.Log{{Index: 1, Term: 2}}}
					_ = transportOf(a, "a/0/1").AppendEntries("b/0/1", "", request, new(raft.AppendEntriesResponse)) // it may time out
				})
				time.Sleep(test.after)
				for range 3 {
					response, err := beat(a, 0, test.term)
					if answered := err == nil && response.Success && response.Term == test.term; answered != test.answered {
						t.Errorf("got %+v, %v; want an answer: %v", response, err, test.answered)
					}
				}
				close(synced)
				appending.Wait()
				if _, err := beat(a, 0, test.term); !errors.As(err, new(*RemoteError)) {
					t.Errorf("after the append: got %v, want the answer of Raft", err)
				}
			})
		})
	}
}
