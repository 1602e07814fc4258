package requests

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

// batch is the items that go through a workflow together. They are numbered from 0.
type batch struct {
	*rig
	front  *node
	shape  shape
	prefix string          // of all names. No other batch has it
	ctx    context.Context // of the present step

	// Steps leave these for later steps.
	tokens  []uint64 // of each item
	numbers []uint64 // of each job
	cursor  string   // of a watch
}

func (tr workflowTrial) newBatch(s shape) *batch {
	tr.batches++
	return &batch{
		rig: tr.rig, front: tr.front, shape: s,
		prefix: fmt.Sprintf("%s%sbatch%d:", databasePrefix(tr.rig.database()), keyPrefix, tr.batches),
		tokens: make([]uint64, s.keys), numbers: make([]uint64, s.keys),
	}
}

func (b *batch) name(i int) string { return b.prefix + strconv.Itoa(i) }

func (b *batch) names() (names []string) {
	for i := range b.shape.keys {
		names = append(names, b.name(i))
	}
	return names
}

// body returns the bytes of an item. newBody returns those that replace them.
func (b *batch) body(i int) string    { return value(i, b.shape.size) }
func (b *batch) newBody(i int) string { return value(1_000_000+i, b.shape.size) }

// each calls a function for all items, for several at the same time. It returns the first error.
func (b *batch) each(call func(i int) error) error {
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	var running sync.WaitGroup
	for caller := range callers {
		running.Go(func() {
			for i := caller; i < b.shape.keys && ctx.Err() == nil; i += callers {
				if err := call(i); err != nil {
					fail(fmt.Errorf("item %d: %w", i, err))
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// forEach returns the function of a step that makes one call for each item.
func forEach(call func(b *batch, i int) error) func(*batch) error {
	return func(b *batch) error { return b.each(func(i int) error { return call(b, i) }) }
}

// want returns the error of a call, or else an error if its result is wrong.
func want[T comparable](got, wanted T, err error) error {
	if err == nil && got != wanted {
		return fmt.Errorf("got %.60s, want %.60s", fmt.Sprint(got), fmt.Sprint(wanted))
	}
	return err
}

// tally checks that items come back once each, with the right bytes. Several goroutines may use it.
type tally struct {
	batch *batch
	body  func(i int) string

	mu   sync.Mutex
	seen map[int]bool
	err  error // the first
}

func (b *batch) newTally(body func(i int) string) *tally {
	return &tally{batch: b, body: body, seen: map[int]bool{}}
}

// add returns the number of the item with a name, or 0 if there is none.
func (t *tally) add(name, body string) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, err := strconv.Atoi(strings.TrimPrefix(name, t.batch.prefix))
	switch {
	case err != nil || i >= t.batch.shape.keys:
		i = 0
		err = errors.New("there is no such item")
	case t.seen[i]:
		err = errors.New("it comes twice")
	default:
		t.seen[i] = true
		err = want(body, t.body(i), nil)
	}
	if t.err == nil && err != nil {
		t.err = fmt.Errorf("%.60q: %w", name, err)
	}
	return i
}

// isOpen reports whether items are missing, and all others were right.
func (t *tally) isOpen() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err == nil && len(t.seen) < t.batch.shape.keys
}

// check returns an error unless all items have come.
func (t *tally) check() error { return t.checkCount(t.batch.shape.keys) }

// checkFirstPage is check for the lists of HTTP that have no further pages.
func (t *tally) checkFirstPage() error { return t.checkCount(min(t.batch.shape.keys, op.MaxKeys)) }

func (t *tally) checkCount(count int) error {
	if t.err == nil && len(t.seen) != count {
		return fmt.Errorf("got %d items, want %d", len(t.seen), count)
	}
	return t.err
}

// checkList checks that a list of the Go client has all items. describe returns the name and the bytes of an element.
func checkList[T any](t *tally, list iter.Seq2[T, error], describe func(T) (name, body string)) error {
	for element, err := range list {
		if err != nil {
			return err
		}
		t.add(describe(element))
	}
	return t.check()
}

// checkValues reads the keys with the names of the items.
func (b *batch) checkValues() error {
	return b.each(func(i int) error {
		v, err := b.client.Get(b.ctx, b.name(i))
		return want(string(v.Bytes), b.body(i), err)
	})
}

// deleteKeys removes the keys with the names of the items, after each of these prefixes.
func (b *batch) deleteKeys(prefixes ...string) error {
	var keys []string
	for _, prefix := range prefixes {
		for _, name := range b.names() {
			keys = append(keys, prefix+name)
		}
	}
	_, err := b.client.DeleteMany(b.ctx, keys)
	return err
}

// reply has the fields of all HTTP responses in workflows, and of the elements of their lists.
type reply struct {
	ID, Key, Value, Owner, Event, Status string
	Next, Receipt                        string
	Job, Token                           uint64
	Ready, Delayed, Left                 int
	Done                                 any // a flag or a number
	More                                 bool
	State                                struct{ Data string }

	Jobs, Queues, Sagas, Locks, Places, Events, Outboxes []reply
}

// call sends an HTTP request, and returns its decoded response.
func (b *batch) call(method, path string, body any) (res reply, err error) {
	err = b.callInto(&res, method, path, body)
	return res, err
}

// send is call for a response that does not matter.
func (b *batch) send(method, path string, body any) error {
	return b.callInto(new(any), method, path, body)
}

// callInto takes headers as pairs of a name and a value. Its errors match those of the Go client if the cluster is overloaded.
func (b *batch) callInto(res any, method, path string, body any, headers ...string) error {
	req, err := newHTTPRequest(method, "http://"+b.front.http+path, body)
	if err != nil {
		return err
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	head, text, err := b.exchange(req.WithContext(b.ctx))
	text = bytes.TrimSpace(text)
	switch {
	case err != nil:
		return err
	case head.StatusCode == http.StatusGatewayTimeout:
		return fmt.Errorf("%w: %s", client.ErrUnknownOutcome, text)
	case head.StatusCode == http.StatusServiceUnavailable || head.StatusCode == http.StatusTooManyRequests:
		return fmt.Errorf("%w: %s", client.ErrUnavailable, text)
	case head.StatusCode >= http.StatusBadRequest:
		return fmt.Errorf("%s %.60s: %s", method, path, text)
	case len(text) == 0:
		return nil
	}
	return json.Unmarshal(text, res)
}
