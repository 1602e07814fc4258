package httpapi

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
	"github.com/ringraft/ringraft/transport/caller"
)

// startSaga starts a saga whose only step never gets an answer. It returns what lets a worker try once.
func (f *front) startSaga(name, id string) (try func()) {
	f.t.Helper()
	c := direct.Within(f.server.cfg.Cluster, new(caller.Seen), access.System)
	s := saga.Saga[int]{Name: name, Pivot: saga.Step[int]{Name: "pay", Do: func(context.Context, *saga.Call[int]) error { return errors.New("no answer") }}}
	if _, err := s.Start(f.t.Context(), c, id, 0); err != nil {
		f.t.Fatal(err)
	}
	return func() {
		f.t.Helper()
		if err := s.Work(f.t.Context(), c, queue.Options{UntilEmpty: true, Pause: func(int) time.Duration { return time.Hour }}); err != nil {
			f.t.Fatal(err)
		}
	}
}

// TestSagas: people see a saga that has no answer, and say what has become of its step.
func TestSagas(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	try := f.startSaga("order/eu", "17")
	try()
	show := func() (s saga.Document) {
		t.Helper()
		if r := c.send("GET", "/-/sagas/order%2Feu?id=17", ""); r.status != 200 || json.Unmarshal([]byte(r.body), &s) != nil {
			t.Fatalf("%d %s", r.status, r.body)
		}
		return s
	}
	if s := show(); s.Status != "unknown" || s.Reason != "no answer" || s.State.Step != "pay" {
		t.Errorf("%+v", s)
	}
	for query, listed := range map[string]bool{"": true, "?name=order%2Feu": true, "?name=order": false, "?stuck=true": false} {
		if r := c.send("GET", "/-/sagas"+query, ""); r.status != 200 || strings.Contains(r.body, `"id":"17"`) != listed {
			t.Errorf("the list %s: %d %s; want the saga in it: %v", query, r.status, r.body, listed)
		}
	}
	c.send("POST", "/-/sagas/order%2Feu", `{"id":"17","correction":"perhaps"}`).wantProblem(t, 422, "invalid")
	c.send("POST", "/-/sagas/order%2Feu", `{"id":"17","correction":"happened"}`).wantProblem(t, 422, "invalid")
	c.send("POST", "/-/sagas/order%2Feu", `{"id":"18","correction":"retry"}`).wantProblem(t, 404, "not-found")
	c.send("POST", "/-/sagas/order%2Feu", `{"id":"17","correction":"happened","by":"ann","why":"it is in their list"}`).want(t, 204, "")
	try()
	s := show()
	if s.Status != "done" || len(s.State.Events) != 2 || s.State.Events[0].By != "ann" {
		t.Errorf("%+v", s)
	}
	c.send("POST", "/-/sagas/order%2Feu", `{"id":"17","correction":"undo","why":"too late"}`).wantProblem(t, 409, "conflict")
}

func TestOutboxesAreListedAndDropped(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	c.send("GET", "/-/outboxes", "").want(t, 200, `{"outboxes":[]}`)
	for _, outbox := range []string{"orders", "orders", "mails"} {
		f.send("POST", "/-/transactions", `{"then":[{"emit":{"outbox":"`+outbox+`","key":"k","value":"v"}}]}`)
	}
	c.send("GET", "/-/outboxes?prefix=or", "").want(t, 200, `{"outboxes":[{"key":"orders"}]}`)
	f.send("POST", "/-/outboxes/orders", `{"group":"mail"}`)
	for _, path := range []string{"/-/outboxes/orders?group=mail", "/-/outboxes/orders"} {
		for _, status := range []int{204, 404} {
			if got := c.send("DELETE", path, ""); got.status != status {
				t.Errorf("DELETE %s: %+v; want %d", path, got, status)
			}
		}
	}
	c.send("GET", "/-/outboxes", "").want(t, 200, `{"outboxes":[{"key":"mails"}]}`)
}

func TestCorrectionNamesTheUserWhoMadeIt(t *testing.T) {
	t.Parallel()
	users := access.NewDirectory()
	secret, kept := access.NewSecret()
	users.Set([]access.Account{{Name: "bob", Rights: access.Rights{May: access.Admin}, Secrets: []access.Secret{kept}}})
	login := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("bob:"+secret))
	f := startFront(t, Config{Users: users})
	for by, want := range map[string]string{"": "bob", "bob": "bob", "ann": "bob for ann"} {
		f.startSaga("order"+by, "17")()
		f.send("POST", "/-/sagas/order"+by, `{"id":"17","correction":"happened","why":"paid","by":"`+by+`"}`, login).want(t, 204, "")
		if r := f.send("GET", "/-/sagas/order"+by+"?id=17", "", login); !strings.Contains(r.body, `"by":"`+want+`"`) {
			t.Errorf("with by %q: %s; want %q", by, r.body, want)
		}
	}
}

func TestAListOfSagasEndsWhereTheMemoryDoes(t *testing.T) {
	t.Parallel()
	const sagas, size = 20, 100_000
	f := startFront(t, Config{Memory: budget.New(1 << 20)})
	c := direct.Within(f.server.cfg.Cluster, new(caller.Seen), access.System)
	s := saga.Saga[string]{Name: "order", Pivot: saga.Step[string]{Name: "pay", Do: saga.Nothing[string]}}
	for i := range sagas {
		if _, err := s.Start(t.Context(), c, strconv.Itoa(i), strings.Repeat("x", size)); err != nil {
			t.Fatal(err)
		}
	}
	r := f.send("GET", "/-/sagas", "")
	var list sagasDocument
	if r.status != 200 || json.Unmarshal([]byte(r.body), &list) != nil {
		t.Fatalf("%d %.200s", r.status, r.body)
	}
	if len(list.Sagas) != 3 || !list.More {
		t.Errorf("got %d sagas, and more = %v; want 3, and more", len(list.Sagas), list.More)
	}
}
