package changefeed

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

var errDown, errRejected = errors.New("down"), errors.New("rejected")

// play follows a feed from index 1, with one word of the script for each read. A read takes a second. A page moves the cursor by 1, and a
// gap by 10. The trace has the index of each read, and the calls that follow it.
func play(ctx context.Context, cfg Config, script string) (trace string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	words := strings.Fields(script)
	var word string
	var calls []string
	cfg.From = op.Cursor{Index: 1}
	cfg.Wanted = func() bool { return len(words) > 0 }
	cfg.Read = func(_ context.Context, at Attempt) (Page, error) {
		time.Sleep(time.Second)
		word, words = words[0], words[1:]
		calls = append(calls, fmt.Sprint(at.From.Index))
		switch word {
		case "down", "closed", "interrupted":
			return Page{}, errDown
		case "gap":
			return Page{Gap: true, Next: op.Cursor{Index: at.From.Index + 10}}, nil
		case "late":
			cancel()
		}
		return Page{Next: op.Cursor{Index: at.From.Index + 1}}, nil
	}
	cfg.Handle = func(_ context.Context, _ Attempt, page Page) error {
		calls = append(calls, map[bool]string{false: "page", true: "gap"}[page.Gap])
		return map[string]error{"rejected": errRejected, "flushed": ErrGap}[word]
	}
	cfg.Pause = func(ctx context.Context, failures int) error {
		calls = append(calls, fmt.Sprint("pause", failures))
		switch word {
		case "closed":
			return errors.New("closed")
		case "interrupted":
			cancel()
		}
		return ctx.Err()
	}
	err = Follow(ctx, cfg)
	return strings.Join(calls, " "), err
}

func TestFollow(t *testing.T) {
	retryDown := func(_ Attempt, err error) bool { return err == errDown }
	shared := func() op.Cursor { return op.Cursor{Index: 7} }
	for name, tc := range map[string]struct {
		cfg          Config
		script, want string
		err          error
	}{
		"pages move the cursor":                {Config{}, "page page", "1 page 2 page", nil},
		"pauses grow until a page comes":       {Config{}, "down down page down", "1 pause0 1 pause1 1 page 2 pause0", nil},
		"a rejected page is read again":        {Config{}, "rejected page", "1 page pause0 1 page", nil},
		"the user chooses what to retry":       {Config{Failed: retryDown}, "down rejected page", "1 pause0 1 page", errRejected},
		"a failed pause is final":              {Config{}, "closed page", "1 pause0", errDown},
		"an outage counts from its first read": {Config{MaxOutage: 2 * time.Second}, "down page down down page", "1 pause0 1 page 2 pause0 2", errDown},
		"a gap stops":                          {Config{}, "gap page", "1", ErrGap},
		"a gap is skipped":                     {Config{OnGap: SkipGap}, "gap page", "1 gap 11 page", nil},
		"a gap restarts":                       {Config{OnGap: RestartAtGap}, "gap page", "1 gap 0 page", nil},
		"each gap has its retries":             {Config{GapRetries: 1}, "gap page gap gap page", "1 1 page 2 2", ErrGap},
		"gaps and failures both add up":        {Config{GapRetries: 1}, "down gap down gap", "1 pause0 1 1 pause1 1", ErrGap},
		"the handler finds a gap":              {Config{}, "flushed page", "1 page", ErrGap},
		"a shared cursor wins":                 {Config{Cursor: shared}, "page page", "7 page 7 page", nil},
		"a late page is dropped":               {Config{}, "late page", "1", nil},
		"the context ends a pause":             {Config{}, "interrupted page", "1 pause0", nil},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				got, err := play(t.Context(), tc.cfg, tc.script)
				if got != tc.want || err != tc.err {
					t.Errorf("%s: got %q, %v; want %q, %v", tc.script, got, err, tc.want, tc.err)
				}
			})
		})
	}
}

// fixedFeed is a replica that always finds the same events.
type fixedFeed struct {
	op.View
	found op.Events
}

func (f fixedFeed) Events(op.Follow) op.Events { return f.found }

func TestAPageHasAllThatTheReplicaHasFound(t *testing.T) {
	event := op.Event{At: op.Cursor{Index: 3}, Key: []byte("k"), Why: op.WhyDeleted}
	encoded := op.AppendEvent(nil, &event)
	next := op.Cursor{Index: 3, Number: 1}
	for _, tc := range []struct {
		found op.Events
		want  Page
	}{
		{op.Events{Encoded: encoded, Next: next, More: true}, Page{Events: []op.Event{event}, Bytes: len(encoded), Next: next, More: true}},
		{op.Events{Next: next, Gone: true, Change: 5, Flush: 2}, Page{Next: next, Gap: true, SlotsLost: 5, Flush: 2}},
	} {
		got, err := PageOf(op.Follow{}.Read(fixedFeed{found: tc.found}))
		if err != nil || !reflect.DeepEqual(got, tc.want) {
			t.Errorf("got %+v, %v; want %+v", got, err, tc.want)
		}
	}
}

func TestABadResultIsNoPage(t *testing.T) {
	cursor := op.Cursor{Index: 1}.Append(nil)
	for name, res := range map[string]op.Result{
		"error":          {Err: op.Unavailable("no leader"), Next: cursor},
		"damaged events": {Detail: []byte{0xff}, Next: cursor},
		"short cursor":   {Next: cursor[1:]},
	} {
		if page, err := PageOf(res); err == nil {
			t.Errorf("%s: got %+v, want an error", name, page)
		}
	}
}
