package caller

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

func TestAForbiddenRepeatLeavesTheOutcomeUnknown(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.follow(lost, answers(&op.Error{Kind: op.KindForbidden, Message: "the user has lost the right"}))
		if err := add(t.Context(), s.caller(t, Config{})); !errors.Is(err, op.ErrUnknownOutcome) || errors.Is(err, op.ErrRefused) {
			t.Errorf("err = %v, want only %v", err, op.ErrUnknownOutcome)
		}
	})
}

func TestAWriteFollowsItsKeyWhileItOpensASession(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.opening = 700 * time.Millisecond // longer than the first attempt
		c := s.caller(t, Config{})
		m, err := placement.New("stage", s.cluster.Nodes, 2, 3, placement.Settings{})
		if err != nil {
			t.Fatal(err)
		}
		m.Epoch, m.Slots[op.XXHash.SlotOf([]byte("k"))] = 2, m.Groups[1].ID
		time.AfterFunc(time.Millisecond, func() { c.install(m) })
		if err := set(t.Context(), c); err != nil {
			t.Error(err)
		}
	})
}

func TestAFenceNeedsTheRightToReadItsLock(t *testing.T) {
	text, secret := access.NewSecret()
	users, rights := access.NewDirectory(), access.Rights{Grants: []access.Grant{{Prefix: "own", Read: true, Write: true}}}
	users.Set([]access.Account{{Name: "u", Secrets: []access.Secret{secret}, Rights: rights}})
	user, err := users.LoginFrom(t.Context(), "", "u", text)
	if err != nil {
		t.Fatal(err)
	}
	c := within(t, instantNode{}, time.Minute)
	for lock, forbidden := range map[string]bool{"own": false, "other": true} {
		res := c.Do(t.Context(), addTo("own"), Options{User: user, Fence: &Fence{Name: []byte(lock), Token: 1}})
		if res.Err.Is(op.ErrForbidden) != forbidden {
			t.Errorf("under the lock %q: err = %v, want forbidden: %v", lock, res.Err, forbidden)
		}
	}
}

func TestListeningEndsWithTheCaller(t *testing.T) {
	s := newStage(t)
	c := s.caller(t, Config{})
	c.Close()
	c.Listen(context.Background(), Patience{Deaf: time.Second}, nil, func() {})
}

// TestASessionReadOfANewGroupAsksForTheSplit: the client has seen nothing of the new group, but may have written the key before the split. A
// node with an old map asks its replica of the old group. That one must not answer from before the split.
func TestASessionReadOfANewGroupAsksForTheSplit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const split = 77
		s := newStage(t)
		get := op.Get{Key: []byte("k")}
		s.cluster.Groups = append(s.cluster.Groups, placement.Group{ID: 9, Replicas: s.cluster.Groups[0].Replicas, Parent: 1, Since: split})
		s.cluster.Slots[op.XXHash.SlotAt(get, 0)] = 9
		s.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
			if req.Bound != split {
				t.Errorf("the read asks for index %d, want %d", req.Bound, split)
			}
			return op.Result{}, nil
		}
		if res := s.caller(t, Config{}).Do(t.Context(), get, Options{Level: op.Session, Seen: new(Seen)}); res.Err != nil {
			t.Error(res.Err)
		}
	})
}
