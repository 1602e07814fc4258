package transfer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

const (
	// lastLookTimeout bounds the look after a failure, and the wait for the end of loans.
	lastLookTimeout = 5 * time.Second
	// loanPause is the time between two looks during that wait.
	loanPause = 20 * time.Millisecond
)

// Evictions counts and names the keys that full groups drop during a load, which no reply shows. Those that other clients displace
// count too. The nodes' status has the counts, and the groups' feeds have the names (evictionfeed.go). Any goroutine may use it.
type Evictions struct {
	placed  placement.Map
	status  func(context.Context) ([]clusterop.NodeStatus, error)
	names   *evictedNames
	ignores func(rule.Rule) bool // nil: none

	mu        sync.Mutex // is held during a look
	before    map[replica]uint64
	evicted   map[uint64]int64 // by group
	looked    time.Time
	unsettled bool  // the last look has found that the cluster awaitsLimits
	unread    error // why the last look has not got all names
}

type replica struct {
	node  string
	group uint64
}

// WatchEvictions begins with a status of all nodes. status returns later ones.
func WatchEvictions(c Cluster, placed placement.Map, nodes []clusterop.NodeStatus, status func(context.Context) ([]clusterop.NodeStatus, error)) *Evictions {
	e := &Evictions{
		placed: placed, status: status, names: newEvictedNames(c, placed, nodes),
		before: map[replica]uint64{}, evicted: map[uint64]int64{},
	}
	e.noteLocked(nodes)
	return e
}

// ListIn adds all further names to a file, which may be nil.
func (e *Evictions) ListIn(file *KeyFile) { e.names.setFile(file) }

// IgnoreQuotas leaves out the keys under the quotas whose prefixes isOther accepts. A cache at its quota evicts all the time, whatever is
// loaded beside it. Call it before the load.
func (e *Evictions) IgnoreQuotas(ctx context.Context, isOther func(prefix string) bool) error {
	nodes, err := e.status(ctx)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ignores = func(r rule.Rule) bool { return r.MaxBytes != 0 && isOther(r.Prefix) }
	e.names.ignores = func(key []byte) bool {
		i := rulematch.Find(key, e.placed.Rules)
		return database.IsMigrationKey(key) || i != rulematch.None && e.ignores(e.placed.Rules[i])
	}
	clear(e.before)
	e.noteLocked(nodes)
	return nil
}

// countOf returns what a replica has evicted since its start.
func (e *Evictions) countOf(r clusterop.ReplicaStatus) (evicted uint64) {
	if e.ignores == nil || r.Rules == nil {
		return r.Evicted
	}
	for _, s := range r.Rules.Rules {
		if !e.ignores(s.Rule) {
			evicted += s.Evicted
		}
	}
	return evicted
}

func (e *Evictions) noteLocked(nodes []clusterop.NodeStatus) {
	for _, n := range nodes {
		for _, r := range n.Replicas {
			at := replica{n.Node, r.Group}
			evicted := e.countOf(r)
			before, known := e.before[at]
			switch {
			case r.Cold || r.Waking: // when it has woken, it counts old evictions again
				delete(e.before, at)
			case !known:
				e.before[at] = evicted
			case evicted > before: // a node that restarts counts anew
				e.evicted[r.Group] = max(e.evicted[r.Group], int64(evicted-before))
			}
			if evicted > 0 && e.names.feeds[r.Group] == nil {
				e.names.noteGap(errNewGroup)
			}
		}
	}
}

// collect takes the names that a batch has evicted in a group, before later batches displace them from its feed.
func (e *Evictions) collect(ctx context.Context, group uint64) {
	_ = e.names.read(ctx, group, client.Session) // Count reads again
}

// collectFor is collect for the groups of a prepared batch.
func (e *Evictions) collectFor(ctx context.Context, ops []op.Op) {
	groups := map[uint64]bool{}
	for _, o := range ops {
		groups[e.placed.GroupOf(e.placed.SlotOf(o.(op.Replace).Key))] = true
	}
	for group := range groups {
		e.collect(ctx, group)
	}
}

// Count returns what was evicted since the beginning, or nil. It asks the nodes unless it has done so within maxAge.
func (e *Evictions) Count(ctx context.Context, maxAge time.Duration) (*Evicted, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.looked) >= maxAge {
		if err := e.lookLocked(ctx); err != nil {
			return nil, err
		}
	}
	return e.resultLocked(), nil
}

// CountAtEnd is Count for a load that is complete. A group that has borrowed memory evicts only a moment after its lender has filled. So
// it waits for that, but at most lastLookTimeout.
func (e *Evictions) CountAtEnd(ctx context.Context) (*Evicted, error) {
	deadline := time.Now().Add(lastLookTimeout)
	e.mu.Lock()
	defer e.mu.Unlock()
	for {
		if err := e.lookLocked(ctx); err != nil {
			return nil, err
		}
		if !e.unsettled || time.Now().After(deadline) {
			return e.resultLocked(), nil
		}
		tasks.Pause(ctx, loanPause)
	}
}

// awaitsLimits reports whether the groups together hold more than their shares, or some have yet to apply their new limits.
func awaitsLimits(nodes []clusterop.NodeStatus) bool {
	var excess int64
	epochs := map[uint64]bool{}
	for _, replicas := range clusterop.ReplicasByGroup(nodes) {
		newest := replicas[0]
		if newest.Limit == 0 || newest.Rules == nil {
			continue
		}
		excess += newest.Bytes - (newest.Limit - newest.Loan)
		epochs[newest.Rules.Epoch] = true
	}
	return excess > 0 || len(epochs) > 1
}

// CountAfterFailure is Count for a load that has failed, or whose ctx has ended. If the nodes do not answer, it returns what is known.
func (e *Evictions) CountAfterFailure(ctx context.Context) *Evicted {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastLookTimeout)
	defer cancel()
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.lookLocked(ctx); err != nil {
		e.unread = fmt.Errorf("the last look has failed: %w", err)
	}
	return e.resultLocked()
}

func (e *Evictions) lookLocked(ctx context.Context) error {
	nodes, err := e.status(ctx)
	if err != nil {
		return err
	}
	e.looked = time.Now()
	e.unsettled = awaitsLimits(nodes)
	e.noteLocked(nodes)
	e.unread = nil
	for _, group := range slices.Sorted(maps.Keys(e.evicted)) {
		e.unread = cmp.Or(e.unread, e.names.read(ctx, group, client.Linearizable))
	}
	return nil
}

func (e *Evictions) resultLocked() *Evicted {
	names, gap := e.names.result()
	if len(e.evicted) == 0 && names.Count == 0 {
		return nil
	}
	found := &Evicted{Keys: names.Count, Groups: slices.Sorted(maps.Keys(e.evicted)), Names: names, Gap: cmp.Or(gap, e.unread)}
	if found.Gap == nil && names.Count > 0 {
		return found // the status also counts records that are no keys, such as media types
	}
	var records int64
	for _, count := range e.evicted {
		records += count
	}
	found.Keys = max(found.Keys, records)
	return found
}

// Evicted says which keys were evicted, and where. As an error, it matches [ErrTooSmall]. The text of that has no names, because a
// journal stores it for other users.
type Evicted struct {
	Keys   int64
	Groups []uint64
	Names  Names
	Gap    error // why Names lacks some keys, or nil
}

func (e *Evicted) Error() string {
	if len(e.Groups) == 1 {
		return fmt.Sprintf("%v: group %d or a quota in it is full, and has evicted %d keys", ErrTooSmall, e.Groups[0], e.Keys)
	}
	return fmt.Sprintf("%v: %d groups or their quotas are full, and have evicted %d keys", ErrTooSmall, len(e.Groups), e.Keys)
}

func (e *Evicted) Is(target error) bool { return target == ErrTooSmall }

// Describe names the first keys, and says if the names are incomplete.
func (e *Evicted) Describe() string {
	switch {
	case e.Names.Count == 0 && e.Gap == nil:
		return fmt.Sprintf("%d records were evicted that are no keys, such as media types or events of outboxes", e.Keys)
	case e.Names.Count == 0:
		return fmt.Sprintf("%d keys were evicted. Their names are missing: %v", e.Keys, e.Gap)
	case e.Gap != nil:
		return fmt.Sprintf("%d keys were evicted: %v. Only %d names are known: %v", e.Keys, e.Names, e.Names.Count, e.Gap)
	}
	return fmt.Sprintf("%d keys were evicted: %v", e.Keys, e.Names)
}

// EvictedDocument has the fields of a command's JSON output that tell of evictions.
type EvictedDocument struct {
	Evicted int64         `json:"evicted,omitempty"`
	Keys    []KeyDocument `json:"evicted_keys,omitempty"`          // the first few
	Gap     string        `json:"evicted_names_missing,omitempty"` // the reason
}

// Document returns no fields if e is nil.
func (e *Evicted) Document() (doc EvictedDocument) {
	if e == nil {
		return doc
	}
	doc.Evicted = e.Keys
	for _, key := range e.Names.First {
		doc.Keys = append(doc.Keys, newKeyDocument(key))
	}
	if e.Gap != nil {
		doc.Gap = e.Gap.Error()
	}
	return doc
}
