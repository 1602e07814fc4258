package access

import (
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
)

// TestUserSendsSoManyRequestsPerSecond, and after a pause no more than those of one second at once.
func TestUserSendsSoManyRequestsPerSecond(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		d := NewDirectory()
		shop := Account{Name: "shop", Limits: Limits{Rate: 10}}
		d.Set([]Account{shop})
		u := d.Recognized(d.Anybody(), func() string { return "shop" })
		burst := func() (n int) {
			for ; n < 1000 && u.Spend() == nil; n++ {
			}
			return n
		}
		for _, tt := range []struct {
			pause time.Duration
			want  int
		}{{0, 10}, {0, 0}, {100 * time.Millisecond, 1}, {500 * time.Millisecond, 5}, {time.Hour, 10}} {
			time.Sleep(tt.pause)
			if got := burst(); got != tt.want {
				t.Errorf("after %v: %d requests, want %d", tt.pause, got, tt.want)
			}
		}
		shop.Rate = 0
		d.Set([]Account{shop})
		if got := burst(); got != 1000 {
			t.Errorf("without a limit: %d requests", got)
		}
	})
}

// TestScriptsOfAUserRunForSoLong. What a script takes beyond that is missing later.
func TestScriptsOfAUserRunForSoLong(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		d := NewDirectory()
		d.Set([]Account{{Name: "shop", Limits: Limits{Scripts: 100}}, {Name: "bank"}})
		user := func(name string) *User { return d.Recognized(d.Anybody(), func() string { return name }) }
		for _, tt := range []struct {
			pause, used time.Duration
			allowed     bool
		}{
			{0, 60 * time.Millisecond, true}, {0, 60 * time.Millisecond, false}, {199 * time.Millisecond, 0, false}, {2 * time.Millisecond, 0, true},
			{time.Hour, 100 * time.Millisecond, true}, {0, time.Millisecond, false},
		} {
			time.Sleep(tt.pause)
			if err := user("shop").SpendScript(tt.used); (err == nil) != tt.allowed || err != nil && !errors.Is(err, ErrLimit) {
				t.Errorf("%v after %v: %v, want allowed %v", tt.used, tt.pause, err, tt.allowed)
			}
			if err := user("bank").SpendScript(time.Hour); err != nil {
				t.Errorf("without a limit: %v", err)
			}
		}
	})
}

func TestUserHasSoManyConnections(t *testing.T) {
	t.Parallel()
	d := NewDirectory()
	d.Set([]Account{{Name: "shop", Limits: Limits{Conns: 2}}, {Name: "bank"}})
	user := func(name string) *User { return d.Recognized(d.Anybody(), func() string { return name }) }
	all := budget.New(1 << 20)
	open := func() *budget.Account { return all.Open(nil) }
	first, second, third := open(), open(), open()
	for i, a := range []*budget.Account{first, second, first} { // once more is no other connection
		if err := user("shop").Seat(a); err != nil {
			t.Errorf("connection %d: %v", i, err)
		}
	}
	if err := user("shop").Seat(third); !errors.Is(err, ErrLimit) {
		t.Errorf("a third connection: %v", err)
	}
	if err := user("bank").Seat(first); err != nil { // as after AUTH
		t.Error(err)
	}
	if err := user("shop").Seat(third); err != nil {
		t.Errorf("after another one has left: %v", err)
	}
	second.Close()
	if err := user("shop").Seat(open()); err != nil {
		t.Errorf("after another one has ended: %v", err)
	}
}

func TestLimitsAreChecked(t *testing.T) {
	t.Parallel()
	for _, a := range []Account{
		{Name: "a", Limits: Limits{Conns: -1}}, {Name: "a", Limits: Limits{Memory: 1}}, {Name: "a", Limits: Limits{Rate: -1}}, {Name: "a", Limits: Limits{Scripts: -1}}, {Name: "a", Rights: Rights{May: Admin}, Limits: Limits{Rate: 1}},
	} {
		if a.Check() == nil {
			t.Errorf("%+v is accepted", a)
		}
	}
}
