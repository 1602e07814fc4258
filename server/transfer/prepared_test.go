package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
)

// scripted answers requests with a function.
type scripted struct {
	ask      func(o op.Op) (op.Result, error)
	resolved client.Resolution
}

func (c scripted) Ask(_ context.Context, o op.Op, _ client.Level) (op.Result, error) { return c.ask(o) }

func (c scripted) Resolve(context.Context, client.Ticket) (client.Resolution, error) {
	return c.resolved, nil
}

func oneGroup() placement.Map {
	return placement.Map{FeatureLevel: op.NewestFeatures, Groups: []placement.Group{{ID: 1}}, Slots: slices.Repeat([]uint64{1}, op.Slots)}
}

// preparedOf has a key for each letter.
func preparedOf(letters string) Prepared {
	return Prepared{Read: func() (ops []op.Op, err error) {
		for _, letter := range []byte(letters) {
			ops = append(ops, op.Replace{Key: []byte{letter}})
		}
		return ops, nil
	}}
}

func lettersOf(ops []op.Op) (letters string) {
	for _, o := range ops {
		letters += string(o.(op.Replace).Key)
	}
	return letters
}

func TestAPreparedBatchStaysWholeAndHappensAtMostOnce(t *testing.T) {
	for name, tc := range map[string]struct {
		first          error // of the first attempt
		sent, outcomes string
	}{
		"stored":                  {nil, "abcd", "abcd:4"},
		"no room":                 {&op.Error{Kind: op.KindOutOfMemory}, "abcd ab cd", "ab:2 cd:2"},
		"refused":                 {op.Invalid("image", "is damaged"), "abcd", "abcd:failed"},
		"unavailable":             {op.Unavailable("no leader"), "abcd abcd", "abcd:4"},
		"the reply is lost":       {new(client.UnknownOutcomeError), "abcd", "abcd:4"},
		"nobody knows its result": {&op.Error{Kind: op.KindUnknown}, "abcd", "abcd:failed"},
	} {
		bubble.Test(t, func(t *testing.T) {
			var sent, outcomes []string
			cluster := scripted{resolved: client.Resolution{Txn: client.TxnResult{Met: true, Results: make([]client.Answer, 4)}}}
			cluster.ask = func(o op.Op) (op.Result, error) {
				ops := o.(txnop.Txn).Then
				sent = append(sent, lettersOf(ops))
				if len(sent) == 1 && tc.first != nil {
					return op.Result{}, tc.first
				}
				return op.Result{Results: slices.Repeat([]op.Result{{Number: op.ReplaceLocked}}, len(ops))}, nil // locks stay
			}
			l := NewLoader(LoaderConfig{Cluster: cluster, Map: oneGroup(), Patience: time.Minute})
			err := l.Commit(t.Context(), []Prepared{preparedOf("abcd")}, func(ops []op.Op, results []op.Result, err error) {
				if err != nil {
					outcomes = append(outcomes, lettersOf(ops)+":failed")
				} else {
					outcomes = append(outcomes, fmt.Sprint(lettersOf(ops), ":", len(results)))
				}
			})
			if strings.Join(sent, " ") != tc.sent || strings.Join(outcomes, " ") != tc.outcomes || (err != nil) != strings.HasSuffix(tc.outcomes, "failed") {
				t.Errorf("%s: sent %v, outcomes %v, %v; want %s and %s", name, sent, outcomes, err, tc.sent, tc.outcomes)
			}
		})
	}
}

func TestNoPreparedBatchBeginsAfterAFailure(t *testing.T) {
	for bytes, want := range map[int]int{0: PreparedInFlight, loaderBytes / 2: 2} {
		bubble.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			sent, outcomes := 0, 0
			count := func(n *int) int {
				mu.Lock()
				defer mu.Unlock()
				*n++
				return *n
			}
			cluster := scripted{ask: func(op.Op) (op.Result, error) {
				number := count(&sent)
				time.Sleep(time.Duration(number) * time.Second)
				if number == 1 {
					return op.Result{}, op.Invalid("image", "is damaged")
				}
				return op.Result{}, nil
			}}
			batch := preparedOf("a")
			batch.Bytes = bytes
			l := NewLoader(LoaderConfig{Cluster: cluster, Map: oneGroup(), Patience: time.Minute})
			err := l.Commit(t.Context(), slices.Repeat([]Prepared{batch}, 10), func([]op.Op, []op.Result, error) { count(&outcomes) })
			if !errors.Is(err, op.ErrRefused) || sent != want || outcomes != want {
				t.Errorf("batches of %d bytes: %d sent, %d outcomes, %v; want %d and a refusal", bytes, sent, outcomes, err, want)
			}
		})
	}
}
