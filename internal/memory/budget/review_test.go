package budget

import (
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/claim"
)

// The states of a request.
const (
	waits    = "waits"
	granted  = "granted"
	refused  = "refused for now"
	tooLarge = "refused for good"
)

type request struct{ state atomic.Value }

// ask takes n bytes in the background.
func ask(a *Account, n int) *request {
	r := new(request)
	r.state.Store(waits)
	go func() {
		switch err := a.Await(n); {
		case err == nil:
			a.Add(int64(n))
			r.state.Store(granted)
		case IsFinal(err):
			r.state.Store(tooLarge)
		default:
			r.state.Store(refused)
		}
	}()
	synctest.Wait()
	return r
}

func (r *request) want(t *testing.T, when, state string) {
	t.Helper()
	time.Sleep(3 * reviewPeriod)
	synctest.Wait()
	if got := r.state.Load(); got != state {
		t.Fatalf("%s: %s, want %s", when, got, state)
	}
}

// cache is a node that evicts exactly what is asked for.
type cache struct {
	budget *Budget
	mu     sync.Mutex
	room   Room
}

func withRoom(limit int64, room Room) *Budget {
	b := New(limit)
	b.Node = &cache{budget: b, room: room}
	return b
}

func (c *cache) Room() Room {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.room
}

func (c *cache) Evict() {
	c.mu.Lock()
	defer c.mu.Unlock()
	freed := min(c.budget.Loan().Bytes-c.room.Spare, c.room.Evictable)
	c.room.Spare += freed
	c.room.Evictable -= freed
}

var errQuota = errors.New("over the quota")

func (*cache) CheckQuotas(c claim.Claim) error {
	if c.Bytes() > 50*mib {
		return errQuota
	}
	return nil
}

func (*cache) EvictOwn([]byte, int64) {}

func (*cache) TempFile(int64) (*os.File, error) { return nil, errors.ErrUnsupported }

func TestRequestsTakeTurnsAndSmallOnesPass(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := withRoom(48*mib, Room{Spare: 40 * mib})
		first := b.Open(nil)
		second := b.Open(nil)
		ask(first, 60*mib).want(t, "more than the limit", granted)
		if b.Used() != 0 || b.Lent() != 12*mib || b.Loan().Bytes != 12*mib {
			t.Errorf("%d bytes are used and %d lent, %d of them by the records", b.Used(), b.Lent(), b.Loan().Bytes)
		}
		older := ask(second, 85*mib)
		first.Add(-60 * mib)
		older.want(t, "while the value passes to another part", waits)
		first.Add(60 * mib)
		first.EndRequest()
		younger := ask(first, 10*mib)
		younger.want(t, "the holder's next request, which would fit", waits)
		ask(b.Open(nil), mib).want(t, "a small request", granted)
		ask(b.Open(nil), 89*mib).want(t, "more than there is", tooLarge)
		first.Add(-60 * mib)
		older.want(t, "after the reply", granted)
		time.Sleep(MaxWait - time.Second)
		younger.want(t, "shortly before the end of the wait", waits)
		time.Sleep(time.Second)
		younger.want(t, "after it", refused)
	})
}

func TestRecordsAreEvictedOnlyIfWaitingCannotHelp(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := withRoom(48*mib, Room{Evictable: 200 * mib, Working: 50 * mib})
		reader := b.Open(nil)
		writer := b.Open(nil)
		reader.SetPurpose(Computing)
		ask(reader, 90*mib).want(t, "a read", granted)
		write := ask(writer, 40*mib)
		write.want(t, "a write beside it", waits)
		reader.Close()
		write.want(t, "after the read", granted)
		ask(b.Open(nil), 250*mib).want(t, "more than an empty node has", tooLarge)
		if err := b.Open(nil).AwaitWithinLimit(50 * mib); !IsFinal(err) {
			t.Errorf("a client without a login: %v", err)
		}
		if needed := writer.Try(func() { _ = writer.Await(60 * mib) }); needed != 100*mib {
			t.Errorf("an attempt needs %d bytes, want 100 MiB", needed)
		}
		copier := b.Open(nil)
		copier.SetSource(130 * mib)
		ask(copier, 130*mib).want(t, "only without the value that it reads", tooLarge)
		if evicted := b.room().Spare; evicted != 0 {
			t.Fatalf("%d bytes were evicted so far", evicted)
		}
		ask(writer, 60*mib).want(t, "beyond the limit", granted)
		if evicted := b.room().Spare; evicted != 52*mib {
			t.Errorf("%d bytes were evicted, want 52 MiB", evicted)
		}
	})
}

func TestOnlyAStalledClientIsClosedAndOnlyForAWaiter(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100 * mib)
		ends := ends{why: map[string]string{}}
		slow := ends.open(b, "slow")
		served := ends.open(b, "served")
		served.Watch(func() Activity { return Activity{Serving: true} })
		ask(slow, 50*mib)
		ask(served, 20*mib)
		ask(ends.open(b, "modest"), 10*mib)
		time.Sleep(time.Minute)
		ends.want(t, "while nobody waits")
		slow.Progress(leastProgress)
		next := ask(b.Open(nil), 80*mib)
		for range 10 {
			time.Sleep(StallTime / 2)
			slow.Progress(leastProgress)
		}
		ends.want(t, "while it reads")
		time.Sleep(2 * StallTime)
		ends.want(t, "after it has stopped", "slow")
		slow.Close()
		served.Close()
		next.want(t, "after that", granted)
		time.Sleep(time.Minute)
		last := b.Open(nil)
		defer last.Close()
		ask(last, 95*mib)
		ends.want(t, "at once in the next shortage", "modest", "slow")
	})
}

func TestAWaiterDoesNotWaitForOneMoreClientToStall(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100 * mib)
		ends := ends{why: map[string]string{}}
		first := ends.open(b, "first")
		ask(first, 41*mib)
		second := ends.open(b, "second")
		ask(second, 40*mib)
		ask(ends.open(b, "third"), 40*mib)
		time.Sleep(2 * StallTime)
		ends.want(t, "for the third", "first")
		first.Close()
		time.Sleep(reviewPeriod)
		fourth := ask(b.Open(nil), 40*mib)
		time.Sleep(2 * pauseTime)
		ends.want(t, "for the fourth", "first", "second")
		second.Close()
		fourth.want(t, "after that", granted)
	})
}

func TestTheYoungestWaiterYieldsToARequestThatNeedsNearlyEverything(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100 * mib)
		accounts := []*Account{b.Open(nil), b.Open(nil), b.Open(nil)}
		var requests []*request
		for _, a := range accounts {
			ask(a, 20*mib).want(t, "the first part", granted)
		}
		for _, a := range accounts {
			requests = append(requests, ask(a, 55*mib))
		}
		time.Sleep(StallTime)
		requests[2].want(t, "the youngest", refused)
		accounts[2].Close()
		requests[0].want(t, "the oldest", granted)
		accounts[0].Close()
		requests[1].want(t, "the other one", granted)
	})
}

// Requests grow in random steps while they hold their earlier ones, up to half of all memory.
func TestGrowingRequestsAllFinishWithinTheMemory(t *testing.T) {
	t.Parallel()
	for seed := range uint64(30) {
		bubble.Test(t, func(t *testing.T) {
			const limit = 48 * mib
			spare := int64(seed%3) * 40 * mib
			b := withRoom(limit, Room{Spare: spare})
			var taken atomic.Int64
			var clients sync.WaitGroup
			for client := range uint64(20) {
				clients.Go(func() {
					random := rand.New(rand.NewPCG(seed, client))
					a := b.Open(func(reason string) { t.Errorf("seed %d: %s", seed, reason) })
					for range 5 {
						for left := (limit + spare) / 2 >> random.IntN(5); left > Allowance; {
							step := 1 + random.Int64N(left)
							if err := a.Await(int(step)); err != nil {
								t.Errorf("seed %d: %v", seed, err)
							}
							a.Add(step)
							left -= step
							all := taken.Add(step)
							if all > limit+limit/8+spare {
								t.Errorf("seed %d: %d bytes are taken", seed, all)
							}
							time.Sleep(time.Duration(random.IntN(10)) * time.Millisecond)
						}
						taken.Add(-a.Held())
						a.Add(-a.Held())
						a.EndRequest()
					}
				})
			}
			clients.Wait()
			if b.used.Load() != 0 || b.granted.Load() != 0 {
				t.Errorf("seed %d: %d bytes are left, %d of them granted", seed, b.used.Load(), b.granted.Load())
			}
		})
	}
}

func TestAssumedMemoryIsOnlyForRequestsThatNeedIt(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := withRoom(100*mib, Room{Spare: 1000 * mib, Assumed: true})
		first := b.Open(nil)
		ask(first, 40*mib).want(t, "the first request", granted)
		ask(b.Open(nil), 40*mib).want(t, "the second one", granted)
		third := ask(b.Open(nil), 40*mib)
		third.want(t, "the third one", waits)
		ask(first, 500*mib).want(t, "a long value", granted)
		first.Close()
		third.want(t, "after that", granted)
	})
}

func TestARequestThatFitsOvertakesButStarvesNobody(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100 * mib)
		slow := b.Open(nil)
		large := b.Open(nil)
		modest := b.Open(nil)
		ask(slow, 60*mib).want(t, "the slow request", granted)
		first := ask(large, 95*mib)
		ask(modest, 10*mib).want(t, "while the slow request holds up the first waiter", granted)
		slow.Close()
		late := ask(b.Open(nil), 10*mib)
		late.want(t, "when only an overtaker is in its way", waits)
		ask(modest, 10*mib).want(t, "the rest of that request", granted)
		modest.Close()
		first.want(t, "after that", granted)
		large.Close()
		late.want(t, "at last", granted)
	})
}

func TestNothingIsEvictedForARefusedClaim(t *testing.T) {
	t.Parallel()
	errRights := errors.New("no permission")
	for want, c := range map[error]claim.Claim{
		errRights: {Refusal: errRights},
		errQuota:  {Writes: map[string]claim.Write{"k": {Bytes: 51 * mib}}},
		nil:       {Writes: map[string]claim.Write{"k": {Bytes: 50 * mib}}},
	} {
		bubble.Test(t, func(t *testing.T) {
			b := withRoom(48*mib, Room{Evictable: 200 * mib})
			a := b.Open(nil)
			defer a.Close()
			err := a.AwaitAs(Storing, 100*mib, func() claim.Claim { return c })
			evicted := b.room().Spare
			if !errors.Is(err, want) || (evicted > 0) != (want == nil) {
				t.Errorf("got %v after %d evicted bytes, want %v", err, evicted, want)
			}
		})
	}
}

// Subscriptions may use spare memory. If the node evicted for them whenever a request waits, they would take the whole cache by steps.
func TestUnreservedMemoryDoesNotEmptyTheCache(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := withRoom(48*mib, Room{Evictable: 300 * mib})
		ends := ends{why: map[string]string{}}
		subscriber := ends.open(b, "subscriber")
		subscriber.Watch(func() Activity { return Activity{Serving: true} })
		writer := b.Open(nil)
		go func() {
			for !subscriber.Ended() {
				subscriber.Add(mib)
				time.Sleep(5 * reviewPeriod)
			}
			subscriber.Close()
		}()
		for writes := 0; !subscriber.Ended(); writes++ {
			if err := writer.Await(10 * mib); err != nil {
				t.Errorf("write %d: %v", writes, err)
			}
			writer.EndRequest()
			time.Sleep(reviewPeriod)
		}
		time.Sleep(time.Second)
		ends.want(t, "at the end", "subscriber")
		if evicted := b.room().Spare; evicted > 16*mib {
			t.Errorf("%d MiB were evicted, want at most the 10 of a write and the 6 of the margin", evicted/mib)
		}
	})
}

// slowNode delays each review, as a busy machine does.
type slowNode struct{ *cache }

func (slowNode) Room() Room {
	time.Sleep(time.Second)
	return Room{}
}

func TestAGrowingPartDoesNotOutrunTheReviews(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(8 * mib)
		b.Node = slowNode{}
		ends := ends{why: map[string]string{}}
		part := Part{Account: ends.open(b, "subscriber")}
		part.Account.Watch(func() Activity { return Activity{Serving: true} })
		taken := 0
		for taken < 100*mib && !part.Account.Ended() {
			taken += Step
			part.Grow(taken)
		}
		if taken <= 9*mib || taken > 9*mib+paceStep {
			t.Errorf("it ends with %d bytes, want one step more than the limit and its margin", taken)
		}
		part.Account.Close()
		time.Sleep(time.Minute) // for the last review
	})
}

func TestAReadReservesBothBuffersOfACopyIfTheNodeCanHaveThem(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		purpose  Purpose
		working  int64
		reserved int64
	}{{Computing, 30 * mib, 70 * mib}, {Changing, 30 * mib, 70 * mib}, {Computing, 10 * mib, 40 * mib}, {Holding, 30 * mib, 40 * mib}} {
		bubble.Test(t, func(t *testing.T) {
			b := withRoom(48*mib, Room{Evictable: 200 * mib, Working: c.working})
			reply := Part{Account: b.Open(nil)}
			reply.Account.SetPurpose(c.purpose)
			before := 0
			for _, size := range []int{30 * mib, 40 * mib} {
				if err := reply.AwaitCopy(size, before); err != nil {
					t.Fatal(err)
				}
				before = size
			}
			if evicted, reserved := b.room().Spare, b.used.Load(); evicted != 0 || reserved != c.reserved || reply.Account.Held() != 40*mib {
				t.Errorf("%+v: %d bytes were evicted, %d are reserved and %d held", c, evicted, reserved, reply.Account.Held())
			}
			reply.Account.Close()
		})
	}
}
