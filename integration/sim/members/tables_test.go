package members

import (
	"context"
	"fmt"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/peer"
)

// tables has the number of elements in all maps of some nodes, and in their slices of pointers, by the field that holds them.
// It also has the goroutines. So a leak is noticed wherever it is.
type tables struct {
	size        map[string]int
	seen        map[place]bool
	idleWorkers []*atomic.Int32 // the counter of each tasks.Workers
	goroutines  []string        // their stacks
}

// place is a value in memory.
type place struct {
	at   unsafe.Pointer
	kind reflect.Type
}

// clusterTables counts once the nodes have come to rest. Then nobody else uses them.
func clusterTables(c *simcluster.Cluster) *tables {
	c.T.Helper()
	var parts []any
	for _, s := range c.Nodes {
		parts = append(parts, s.Node, s.Net, s.Caller)
	}
	return tablesOf(parts...)
}

func tablesOf(parts ...any) *tables {
	time.Sleep(time.Minute)
	synctest.Wait()
	t := &tables{size: map[string]int{}, seen: map[place]bool{}}
	for _, part := range parts {
		t.count(reflect.ValueOf(part), "")
	}
	t.size["worker pools"] = len(t.idleWorkers)
	t.goroutines = t.goroutinesInUse()
	for range 2 { // periodic work may have been waiting for another node
		time.Sleep(370 * time.Millisecond)
		synctest.Wait()
		if now := t.goroutinesInUse(); len(now) < len(t.goroutines) {
			t.goroutines = now
		}
	}
	return t
}

// goroutinesInUse leaves out the idle workers of the nodes' pools. A pool grows with its busiest moment, up to a bound, so its size
// depends on the scheduler. The workers of an abandoned pool still count.
func (t *tables) goroutinesInUse() (stacks []string) {
	var spare int32
	for _, idle := range t.idleWorkers {
		spare += idle.Load()
	}
	for _, stack := range goroutinesHere() {
		if spare > 0 && strings.Contains(stack, "tasks.(*Workers).next") {
			spare--
			continue
		}
		stacks = append(stacks, stack)
	}
	return stacks
}

// stackDetails matches the arguments, offsets and goroutine numbers in a stack.
var stackDetails = regexp.MustCompile(`(?m)(\([^()]*\)| \+0x.*| in goroutine \d+)$`)

// goroutinesHere returns the stacks of this simulation's goroutines, except the caller's. Other simulations may run beside it.
func goroutinesHere() (stacks []string) {
	dump := make([]byte, 64<<20)
	dump = dump[:runtime.Stack(dump, true)]
	all := strings.Split(strings.TrimSpace(string(dump)), "\n\n")
	own, _, _ := strings.Cut(all[0], "\n")
	ownBubble := own[strings.Index(own, "synctest bubble "):]
	for _, goroutine := range all[1:] {
		header, stack, _ := strings.Cut(goroutine, "\n")
		if strings.HasSuffix(header, ownBubble) {
			stacks = append(stacks, stackDetails.ReplaceAllString(stack, ""))
		}
	}
	return stacks
}

func (t *tables) count(v reflect.Value, field string) {
	switch v.Kind() {
	case reflect.Pointer:
		at := place{v.UnsafePointer(), v.Type()}
		if v.IsNil() || t.seen[at] {
			return
		}
		t.seen[at] = true
		t.count(v.Elem(), field)
	case reflect.Interface:
		if !v.IsNil() {
			t.count(v.Elem(), field)
		}
	case reflect.Struct:
		t.countFields(v)
	case reflect.Map:
		t.size[field] += v.Len()
		for all := v.MapRange(); all.Next(); {
			t.count(all.Value(), field)
		}
	case reflect.Slice:
		kind := v.Type().Elem().Kind()
		if kind == reflect.Pointer || kind == reflect.Interface {
			t.size[field] += v.Len()
		}
		for i := 0; i < v.Len() && kind >= reflect.Array; i++ {
			t.count(v.Index(i), field)
		}
	}
}

// countFields looks into the product's own structs, and behind atomic pointers.
func (t *tables) countFields(v reflect.Value) {
	name, product := strings.CutPrefix(v.Type().PkgPath()+"."+v.Type().Name(), "github.com/ringraft/ringraft/")
	switch {
	case strings.HasPrefix(name, "sync/atomic.Pointer[") && v.CanAddr():
		t.count(reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).MethodByName("Load").Call(nil)[0], name)
	case v.Type() == reflect.TypeFor[tasks.Workers]():
		idle := v.FieldByName("idle")
		counter := reflect.NewAt(idle.Type(), idle.Addr().UnsafePointer()).Interface()
		t.idleWorkers = append(t.idleWorkers, counter.(*atomic.Int32))
	case product && v.Type() != reflect.TypeFor[peer.Fabric](): // all nodes share it
		for i := range v.NumField() {
			t.count(v.Field(i), name+"."+v.Type().Field(i).Name)
		}
	}
}

// leaks describes the tables that have grown by at least one element each time.
func (t *tables) leaks(since *tables, times int) (found []string) {
	for field, n := range t.size {
		if n-since.size[field] >= times {
			found = append(found, fmt.Sprintf("%s has grown from %d to %d", field, since.size[field], n))
		}
	}
	if len(t.goroutines)-len(since.goroutines) >= times {
		added := addedStacks(since.goroutines, t.goroutines)
		found = append(found, fmt.Sprintf("goroutines have grown from %d to %d:%s", len(since.goroutines), len(t.goroutines), added))
	}
	return found
}

func addedStacks(before, after []string) string {
	growth := map[string]int{}
	for _, stack := range after {
		growth[stack]++
	}
	for _, stack := range before {
		growth[stack]--
	}
	var text strings.Builder
	for stack, n := range growth {
		if n > 0 {
			fmt.Fprintf(&text, "\n%d more in %s", n, stack)
		}
	}
	return text.String()
}

func TestTablesTellLeaksFromIdleWorkers(t *testing.T) {
	pause := func() { time.Sleep(time.Second) }
	for name, tc := range map[string]struct {
		change func(context.Context, *tasks.Workers)
		want   string // a pattern
	}{
		"a pool grows": {
			change: func(_ context.Context, pool *tasks.Workers) { pool.Go(pause) },
			want:   `^$`,
		},
		"a worker is stuck": {
			change: func(ctx context.Context, pool *tasks.Workers) { pool.Go(func() { <-ctx.Done() }) },
			want:   `2 more in .*TestTablesTellLeaksFromIdleWorkers`,
		},
		"a pool is abandoned": {
			change: func(ctx context.Context, _ *tasks.Workers) { tasks.NewWorkers(ctx).Go(pause) },
			want:   `2 more in .*Workers\).next`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				const times = 2
				pool := tasks.NewWorkers(t.Context())
				pool.Go(pause)
				before := tablesOf(pool)
				for range times {
					tc.change(t.Context(), pool)
				}
				pool.Go(pause)
				got := strings.Join(tablesOf(pool).leaks(before, times), "\n")
				if !regexp.MustCompile(tc.want).MatchString(got) {
					t.Errorf("got %q, want %s", got, tc.want)
				}
			})
		})
	}
}
