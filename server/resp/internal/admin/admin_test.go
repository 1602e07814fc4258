package admin

import (
	"bytes"
	"errors"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/processors"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// TestLongRulesTakeLittle: the hash of a password takes 20 ms, and a command may have a million words.
func TestLongRulesTakeLittle(t *testing.T) {
	t.Parallel()
	r := aclRules{Account: access.Account{Name: "u"}, server: &Server{}}
	for i := range 100_000 {
		if wrong := r.apply(">a long password " + strconv.Itoa(i)); wrong != "" {
			t.Fatal(wrong)
		}
	}
	for i := range access.MaxGrants + 1 {
		wrong := r.apply("~" + strconv.Itoa(i) + ":*")
		if refused := strings.Contains(wrong, "patterns at most"); refused != (i == access.MaxGrants) {
			t.Fatalf("pattern %d: %q", i, wrong)
		}
	}
	if a := r.change().Account; len(a.Secrets) != access.MaxSecrets || a.Check() != nil {
		t.Errorf("the user has %d secrets, %v; want the newest %d", len(a.Secrets), a.Check(), access.MaxSecrets)
	}
}

func TestHistogramsCountCallsUpToPowersOfTwo(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		took []int64 // µs
		want []bucket
	}{
		"one call":       {[]int64{5}, []bucket{{8, 1}}},
		"the same":       {[]int64{3, 3}, []bucket{{4, 2}}},
		"far apart":      {[]int64{0, 1, 2, 30}, []bucket{{1, 2}, {2, 3}, {4, 3}, {8, 3}, {16, 3}, {32, 4}}},
		"near the bound": {[]int64{15, 17}, []bucket{{16, 1}, {32, 2}}},
	} {
		var u usage.Counts
		for _, took := range test.took {
			u.Add(time.Duration(took) * time.Microsecond)
		}
		if got := histogram(&u); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}

func newTestClient(t *testing.T) *Client {
	near, far := net.Pipe()
	t.Cleanup(func() { _ = errors.Join(near.Close(), far.Close()) })
	s := session.New(1, budget.New(1<<20).Open(nil), nil, access.System, session.Defaults{})
	return &Client{Server: new(Server), Session: s, Socket: near, Unsent: func() int { return 0 }, LastActive: time.Now}
}

// TestADenialKeepsLittle: a stranger's name may have 16 MiB.
func TestADenialKeepsLittle(t *testing.T) {
	t.Parallel()
	c := newTestClient(t)
	long := strings.Repeat("x", 2*maxDenied)
	c.LogDenial("key", long, long)
	logged := c.Server.denials.list[0]
	for _, kept := range []string{logged.user, logged.object} {
		if reflect.ValueOf(kept).Pointer() == reflect.ValueOf(long).Pointer() {
			t.Error("the log keeps the memory of the whole name")
		}
	}
}

func TestASessionThatHasEndedCountsNoProcessorTime(t *testing.T) {
	t.Parallel()
	c := newTestClient(t)
	do := func(serve Handler, args string) string {
		var r wire.Reply
		if err := serve(c, command.Request{Args: bytes.Fields([]byte(args))}, &r); err != nil {
			t.Fatal(err)
		}
		return string(r.B)
	}
	do(hotKeysStart, "START METRICS 1 CPU")
	c.Server.traffic.Load().stop()
	want := do(hotKeysGet, "GET")
	before, _ := processors.Time() // 0 where it is not known
	for now := before; now > 0 && now < before+2*time.Millisecond; {
		now, _ = processors.Time()
	}
	if got := do(hotKeysGet, "GET"); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestAClientWithUnsentRepliesWaitsToWrite(t *testing.T) {
	t.Parallel()
	c := newTestClient(t)
	for unsent, want := range map[int]string{0: " omem=0 tot-mem=0 events=r ", 7: " omem=7 tot-mem=0 events=rw "} {
		c.Unsent = func() int { return unsent }
		if got := c.describe(); !strings.Contains(got, want) {
			t.Errorf("%q, want %q in it", got, want)
		}
	}
}
