package reqlog

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestTheLogKeepsTheLastSlowRequests(t *testing.T) {
	t.Parallel()
	l := New()
	if l.Wants(9*time.Millisecond) || !l.Wants(10*time.Millisecond) {
		t.Error("a request is slow from 10 ms on")
	}
	l.SetThreshold(-1)
	if l.Wants(time.Hour) {
		t.Error("a log that is switched off wants a request")
	}
	l.SetMost(2)
	for i := range 5 {
		l.Add(Request{Words: []string{strconv.Itoa(i)}, Took: 10 * time.Millisecond, Log: 6 * time.Millisecond, Apply: time.Millisecond})
	}
	last := l.Last(-1)
	if len(last) != 2 || last[0].Words[0] != "4" || last[1].ID != 3 || last[0].Waited() != 3*time.Millisecond || len(l.Last(1)) != 1 {
		t.Errorf("%+v", last)
	}
	if text, err := json.Marshal(last[0]); err != nil || !strings.Contains(string(text), `"total":"10ms","waiting":"3ms","log":"6ms","applying":"1ms"`) {
		t.Errorf("%s, %v", text, err)
	}
	l.Reset()
	if l.Len() != 0 {
		t.Error("requests are left after Reset")
	}
}

func TestAFloodOfSlowRequestsIsSampled(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := New()
		wanted := func(took time.Duration) (n int) {
			for range 1000 {
				if l.Wants(took) {
					n++
				}
			}
			return n
		}
		got := []int{wanted(time.Second), wanted(time.Minute)}
		time.Sleep(floodWindow)
		got = append(got, wanted(time.Second))
		l.SetThreshold(0)
		if got, want := append(got, wanted(0)), []int{128, 1, 128, 1000}; !slices.Equal(got, want) {
			t.Errorf("of a flood, a slower one, the next window, and with threshold 0, the log takes %v; want %v", got, want)
		}
	})
}
