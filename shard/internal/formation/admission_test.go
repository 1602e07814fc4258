package formation

import (
	"context"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// emptyWelcome answers a node that wants to join with a welcome that has no members.
type emptyWelcome struct{ peercall.Network }

func (*emptyWelcome) CallAt(context.Context, string, []byte) ([]byte, error) {
	return op.EncodeDetail(JoinResponse{Cluster: "c"}), nil
}

func TestAWelcomeWithoutMembersIsIgnored(t *testing.T) {
	t.Parallel()
	s := &Starter{Peers: peercall.New(peercall.Config{})}
	s.Peers.Connect(new(emptyWelcome))
	if w, _ := s.applyAt(t.Context(), []string{"n1:2"}, Facts{}, Features{}); w.Busy == "" {
		t.Errorf("got %+v, want a reason to wait", w)
	}
}
