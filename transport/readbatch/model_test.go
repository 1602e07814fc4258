package readbatch

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

const modelNodes = 4

// world is a cluster whose node i has group i. One log stands for all groups. Batches start at node 0.
type world struct {
	placed  placement.Map
	clients []*Client

	mu      sync.Mutex
	random  *rand.Rand
	log     []write
	locked  map[string]bool
	calls   int
	failure error // of each call
}

// write deletes its key if it has no value.
type write struct{ key, value string }

func newWorld(t testing.TB, seed uint64) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 1)), locked: map[string]bool{}}
	w.placed.Epoch = 1
	for slot := range op.Slots {
		w.placed.Slots = append(w.placed.Slots, uint64(slot%modelNodes))
	}
	for node := range modelNodes {
		c := New(Config{
			Self: fmt.Sprint(node), Looker: w, Call: w.call,
			Map:         func() *placement.Map { return &w.placed },
			NodeFor:     func(_ *placement.Map, group uint64) string { return fmt.Sprint(group) },
			AwaitLeases: func(context.Context, []uint64) {},
			Count:       func(int) {},
		})
		t.Cleanup(c.Close)
		w.clients = append(w.clients, c)
	}
	return w
}

func (w *world) draw(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n)
}

func (w *world) travel() { time.Sleep(time.Duration(1 + w.draw(int(time.Millisecond)))) }

func (w *world) call(ctx context.Context, node string, request []byte) ([]byte, error) {
	w.mu.Lock()
	w.calls++
	w.mu.Unlock()
	w.travel()
	defer w.travel()
	if w.failure != nil {
		return nil, w.failure
	}
	return w.clients[node[0]-'0'].Serve(ctx, request[1:])
}

func (w *world) LookUp(asked []op.Lookup, answer func(int, *op.Result) bool) int {
	log := w.entries()
	for i, l := range asked {
		if w.locked[string(l.Key)] {
			return i
		}
		value, index := lastWrite(log, l.Key)
		if l.Stability != nil {
			*l.Stability = op.Stability{First: uint64(index), Last: uint64(len(log))}
		}
		more := answer(i, &op.Result{Found: value != "", Value: []byte(value)})
		if !more {
			return i + 1
		}
	}
	return len(asked)
}

func lastWrite(log []write, key []byte) (value string, index int) {
	for i, entry := range slices.Backward(log) {
		if entry.key == string(key) {
			return entry.value, i + 1
		}
	}
	return "", 0
}

func (w *world) entries() []write {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log
}

func (w *world) set(key []byte, value string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.log = append(w.log, write{string(key), value})
}

// key returns the n-th key. Its node is n modulo modelNodes.
func (w *world) key(n int) []byte {
	for i := 0; ; i++ {
		if key := fmt.Appendf(nil, "%d:%d", n, i); int(w.placed.SlotOf(key))%modelNodes == n%modelNodes {
			return key
		}
	}
}

// read runs a batch of atomic commands, up to one that it does not take.
func (w *world) read(commands ...[]int) *Batch {
	b := w.clients[0].NewBatch()
	for _, numbers := range commands {
		c := Command{Fresh: true, Atomic: true}
		for _, n := range numbers {
			c.Keys = append(c.Keys, w.key(n))
		}
		added := b.Add(c)
		if !added {
			break
		}
	}
	done := make(chan struct{})
	b.Start(func() { close(done) })
	<-done
	return b
}

// want takes the first letter of each outcome.
func (w *world) want(t *testing.T, outcomes string, calls int, commands ...[]int) {
	t.Helper()
	w.calls = 0
	b := w.read(commands...)
	defer b.Close()
	got := ""
	for _, c := range b.commands {
		got += string("APD"[c.outcome])
	}
	if got != outcomes || w.calls != calls {
		t.Errorf("%v: got %q with %d calls, want %q with %d", commands, got, w.calls, outcomes, calls)
	}
}

// firstInstant returns the first index, from one on, whose state has all results. It is -1 if there is none.
func (w *world) firstInstant(from int, reads []Read) int {
	log := w.entries()
	for index := from; index <= len(log); index++ {
		differs := func(r Read) bool {
			value, _ := lastWrite(log[:index], r.Key)
			return value != string(r.Result.Value)
		}
		if !slices.ContainsFunc(reads, differs) {
			return index
		}
	}
	return -1
}

func TestCommandsShowInstantsOfTheirBatchInTheirOrder(t *testing.T) {
	const keys, batches = 8, 200
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed)
			var clients sync.WaitGroup
			clients.Go(func() {
				for i := range 5 * batches {
					w.travel()
					w.set(w.key(w.draw(keys)), strings.Repeat(fmt.Sprint(i), w.draw(3)))
				}
			})
			for range 3 {
				clients.Go(func() {
					answered := 0
					for range batches {
						begun := len(w.entries())
						commands := make([][]int, 2+w.draw(3))
						for i := range commands {
							for range max(1, w.draw(5)) {
								commands[i] = append(commands[i], w.draw(keys))
							}
						}
						b := w.read(commands...)
						from, inOrder := begun, true
						for i := range commands {
							outcome, reads := b.Outcome(i)
							if outcome != Answered {
								from, inOrder = begun, false
								continue
							}
							answered++
							instant := w.firstInstant(from, reads)
							if instant < 0 {
								t.Errorf("seed %d, command %d of %v: no state from index %d on has %+v", seed, i, commands, from, reads)
							} else if inOrder {
								from = instant
							}
						}
						b.Close()
					}
					if answered < batches/2 {
						t.Errorf("seed %d: only %d commands were answered", seed, answered)
					}
				})
			}
			clients.Wait()
		})
	}
}

func TestOnlyChangedKeysCostASecondRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		all := []int{0, 1, 2, 3}
		w.want(t, "AAA", 3, all, []int{5}, all)
		w.set(w.key(0), "local")
		w.set(w.key(5), "another key")
		w.want(t, "A", 3, all)
		w.set(w.key(1), "at the only other node")
		w.want(t, "A", 1, []int{0, 1})
		w.set(w.key(1), "at one busy node")
		w.want(t, "A", 3+2, all)
		w.set(w.key(1), "at two busy nodes")
		w.set(w.key(2), "")
		w.want(t, "A", 3+3, all)
	})
}

func TestLocksAndLargeValuesAreLeftToTheCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.locked[string(w.key(4))] = true
		w.locked[string(w.key(5))] = true
		w.set(w.key(6), strings.Repeat("v", commandBytes+1))
		w.set(w.key(7), strings.Repeat("v", answerBytes*2/5))
		w.want(t, "ADA", 1, []int{1}, []int{1, 5, 9}, []int{9})
		w.want(t, "ADPP", 1, []int{1}, []int{4}, []int{2}, []int{0})
		w.want(t, "DA", 1, []int{6}, []int{2})
		w.want(t, "AAAP", 1, []int{7}, []int{7}, []int{7}, []int{7})
	})
}

func TestANodeThatFailsGetsAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.failure = errors.New("the kind of call is unknown")
		w.want(t, "DA", 1, []int{1}, []int{0})
		w.failure = nil
		w.want(t, "", 0, []int{1})
		w.want(t, "A", 1, []int{2})
		time.Sleep(firstPause)
		w.want(t, "A", 1, []int{1})
	})
}

func TestACutQuestionIsRefused(t *testing.T) {
	w := newWorld(t, 1)
	key := w.key(1)
	question := appendLookup(newQuestion(1), beginsCommand|withOp, key, op.Stat{Key: key})
	for size := 2; size <= len(question); size++ {
		_, err := w.clients[1].Serve(t.Context(), appendFrame(nil, question[:size]))
		if whole := size == len(question); whole != (err == nil) {
			t.Errorf("%d of %d bytes: %v", size, len(question), err)
		}
	}
}

// FuzzCalls gives any bytes to both decoders. A reply must consist of whole frames.
func FuzzCalls(f *testing.F) {
	w := newWorld(f, 1)
	key := w.key(1)
	f.Add(appendFrame(nil, appendLookup(newQuestion(1), beginsCommand|fresh|withStability, key, nil)))
	f.Add(appendFrame(nil, appendLookup(newQuestion(1), beginsCommand|withOp, key, op.Stat{Key: key})))
	f.Add(appendResult(nil, &op.Result{Found: true, Value: key}, op.Stability{First: 1, Last: 2}))
	f.Fuzz(func(t *testing.T, message []byte) {
		for answer := decoderOf(message); answer.more(); {
			answer.result(new(op.Result), new(op.Stability))
		}
		reply, _ := w.clients[1].Serve(t.Context(), message)
		answers := decoderOf(reply)
		for answers.more() {
			answers.Frame()
		}
		if answers.Err() != nil {
			t.Errorf("the reply %q ends within a frame", reply)
		}
	})
}
