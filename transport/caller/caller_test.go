package caller

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/bubble"
	"github.com/ringraft/ringraft/op"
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
		m.Epoch, m.Slots[op.SlotOf([]byte("k"))] = 2, m.Groups[1].ID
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
	user, err := users.Login("u", text)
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
