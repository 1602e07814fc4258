package raftfsm_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/scenario"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestStateScenarios runs testdata/scenarios: entries go in, results come out. A command is one
// of those below or an operation, such as
//
//	set KEY VALUE [ttl=10s] [keepttl] [protect] [sticky] [if=absent|present|version:N|value:V]
//	txn if KEY absent; set KEY VALUE; add KEY 1; else get KEY
//	SESSION:SEQUENCE add KEY 1
//
// Each entry goes to all replicas. Their results and digests must be the same.
func TestStateScenarios(t *testing.T) {
	t.Parallel()
	scenario.Each(t, "testdata/scenarios/*.txt", func(t *testing.T, path string) {
		t.Parallel()
		s := &story{t: t, replicas: []*raftfsm.FSM{NewFSM()}, sessions: map[string]uint64{}, attempts: map[string]op.Attempt{}}
		scenario.Run(t, path, s.do)
	})
}

// story is a group in a scenario.
type story struct {
	t        *testing.T
	now      int64 // ms
	log      [][]byte
	replicas []*raftfsm.FSM
	sessions map[string]uint64     // by the name that the scenario gives them
	attempts map[string]op.Attempt // likewise
	saving   raft.FSMSnapshot      // taken by snapshot, for restore to write
	saved    int                   // entries in it
}

func (s *story) do(command string) string {
	w := scenario.Words(strings.Fields(command))
	switch name := w.Next(); name {
	case "wait": // DURATION: time passes
		s.now += scenario.Duration(s.t, w.Next()).Milliseconds()
		return ""
	case "records": // all that clients can see
		return s.records()
	case "eviction": // the keys in the order in which they would make room for others
		return s.eviction()
	case "counts": // of records that have made room or ended
		stats := s.replicas[0].Stats()
		return fmt.Sprintf("%d evicted, %d expired", stats.Evicted, stats.Expired)
	case "snapshot": // is taken now and written by restore, while entries go on
		s.saving, s.saved = TakeSnapshot(s.t, s.replicas[0]), len(s.log)
		return ""
	case "restore": // a new replica starts from the snapshot and applies the entries since
		return s.restore()
	case "sweep-due": // whether the leader would propose a sweep
		return fmt.Sprint(s.replicas[0].Usage().SweepDue(s.now))
	case "session": // NAME: open one
		res := s.apply(op.Command{Op: op.OpenSession{TTL: op.MinSessionTTL}})
		s.sessions[w.Next()] = uint64(res.Number)
		return ""
	}
	c := s.command(command)
	if o, ok := c.Op.(op.Read); ok {
		return describe(o, Read(s.replicas[0], o, s.now, nil))
	}
	return describe(c.Op, s.apply(c))
}

// apply has all replicas apply an entry of one command.
func (s *story) apply(c op.Command) op.Result {
	s.t.Helper()
	s.log = append(s.log, EntryOfCommands(s.now, nil, c))
	results := make([]op.Result, len(s.replicas))
	for i, f := range s.replicas {
		results[i] = ApplyEntry(s.t, f, s.log[len(s.log)-1])[0]
		if f.Mark() != s.replicas[0].Mark() || !SameResults(results[i:i+1], results[:1]) {
			s.t.Errorf("replica %d answers %+v at %+v, the first one %+v at %+v", i, results[i], f.Mark(), results[0], s.replicas[0].Mark())
		}
	}
	return results[0]
}

func (s *story) restore() string {
	f := Restored(s.t, Persist(s.t, s.saving))
	for _, entry := range s.log[s.saved:] {
		ApplyEntry(s.t, f, entry)
	}
	s.replicas = append(s.replicas, f)
	if f.Mark() != s.replicas[0].Mark() {
		return "the replicas differ"
	}
	return fmt.Sprintf("%d replicas are the same, %d entries after the snapshot", len(s.replicas), len(s.log)-s.saved)
}

func (s *story) records() string {
	f := s.replicas[0]
	var lines []string
	for _, key := range s.keys(f) {
		o := op.Get{Key: []byte(key), Inspect: true}
		lines = append(lines, key+": "+describe(o, Read(f, o, s.now, nil)))
	}
	return cmp.Or(strings.Join(lines, "\n"), "none")
}

// keys returns those that clients can see, in order.
func (s *story) keys(f *raftfsm.FSM) (keys []string) {
	for cursor := op.ScanCursor(0, nil); len(cursor) > 0; {
		page := Read(f, op.Scan{Cursor: cursor, Last: op.Slots - 1, Limit: op.MaxKeys}, s.now, nil)
		for _, item := range page.Items {
			keys = append(keys, string(item.Key))
		}
		cursor = page.Next
	}
	slices.Sort(keys)
	return keys
}

// eviction lowers the limit of a replica of its own until nothing more goes.
func (s *story) eviction() string {
	f := NewFSM()
	for _, entry := range s.log {
		ApplyEntry(s.t, f, entry)
	}
	order := "first:"
	for before := s.keys(f); ; {
		Do(s.t, f, s.now, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: max(f.Stats().Bytes-1, 1), Epoch: math.MaxUint64})})
		after := s.keys(f)
		if len(after) == len(before) {
			return order + "\nnever: " + strings.Join(after, " ")
		}
		for _, key := range before {
			if !slices.Contains(after, key) {
				order += " " + key
			}
		}
		before = after
	}
}

// command reads an operation, perhaps one in a session.
func (s *story) command(text string) (c op.Command) {
	first, rest, _ := strings.Cut(text, " ")
	if session, sequence, ok := strings.Cut(first, ":"); ok {
		c.Session, c.Sequence, text = s.sessions[session], uint64(scenario.Int(s.t, sequence)), rest
	}
	clauses := strings.Split(text, ";")
	w := scenario.Words(strings.Fields(clauses[0]))
	switch name := w.Next(); name {
	case "txn":
		c.Op, w = s.txn(w, clauses[1:]), nil
	case "prepare": // NAME; CLAUSE…: the attempt of that name begins
		part := s.txn(nil, clauses[1:])
		c.Op = txnop.Prepare{Attempt: s.attempt(w.Next()), Compares: part.Compares, Ops: part.Then}
	case "commit": // NAME [participant=KEY]; CLAUSE…: the home group decides
		part, d := s.txn(nil, clauses[1:]), txnop.Decide{Attempt: s.attempt(w.Next()), Commit: true}
		if key := w.Option("participant"); key != "" {
			d.Participants = []uint16{op.XXHash.SlotOf([]byte(key))}
		}
		d.Compares, d.Ops = part.Compares, part.Then
		c.Op = d
	case "abort":
		c.Op = txnop.Decide{Attempt: s.attempt(w.Next())}
	case "finish": // NAME [commit]
		c.Op = txnop.Finish{Attempt: s.attempt(w.Next()), Commit: w.Flag("commit")}
	case "forget":
		c.Op = txnop.Forget{Attempt: s.attempt(w.Next())}
	case "abandon": // whoever has lost the answer to a transaction has it aborted
		a := s.attempt(w.Next())
		c.Op = txnop.AbortTxn{ID: a.ID, Home: a.Home}
	case "outcome":
		a := s.attempt(w.Next())
		c.Op = txnop.GetTxn{ID: a.ID, Home: a.Home}
	default:
		c.Op = s.operation(name, &w)
	}
	if len(w) > 0 {
		s.t.Fatalf("%s: what is %q?", text, w)
	}
	return c
}

// attempt returns the attempt NAME or NAME.NUMBER at a transaction. It can be committed for
// op.TxnPatience from when it is first named.
func (s *story) attempt(name string) op.Attempt {
	a, known := s.attempts[name]
	if !known {
		id, n, _ := strings.Cut(name, ".")
		a = op.Attempt{ID: bytes.Repeat([]byte(id[:1]), op.TxnIDSize), Number: uint64(scenario.Int(s.t, cmp.Or(n, "1"))), Home: 7, Deadline: s.now + op.TxnPatience}
		s.attempts[name] = a
	}
	return a
}

// txn reads clauses: if KEY CONDITION, OPERATION, else OPERATION.
func (s *story) txn(first scenario.Words, clauses []string) (txn txnop.Txn) {
	all := []scenario.Words{first}
	for _, clause := range clauses {
		all = append(all, strings.Fields(clause))
	}
	branch := &txn.Then
	for _, w := range all {
		if w.Flag("else") {
			branch = &txn.Else
		}
		switch name := w.Next(); name {
		case "":
		case "if":
			txn.Compares = append(txn.Compares, op.Compare{Key: []byte(w.Next()), Cond: s.condition(w.Next())})
		default:
			*branch = append(*branch, s.operation(name, &w))
		}
	}
	return txn
}

func (s *story) operation(name string, w *scenario.Words) op.Op {
	ttl, cond := scenario.Duration(s.t, w.Option("ttl")).Milliseconds(), s.condition(w.Option("if"))
	switch name {
	case "get":
		return op.Get{Key: []byte(w.Next())}
	case "set":
		return op.Set{
			Key: []byte(w.Next()), Value: value(w.Next()), TTL: ttl, Cond: cond,
			KeepTTL: w.Flag("keepttl"), Protect: w.Flag("protect"), Sticky: w.Flag("sticky"),
		}
	case "add":
		return op.Add{
			Key: []byte(w.Next()), Delta: scenario.Int(s.t, w.Next()), TTL: ttl, Cond: cond,
			Min: s.bound(w.Option("min")), Max: s.bound(w.Option("max")), Clamp: w.Flag("clamp"),
		}
	case "mset": // VALUE KEY…
		o, of := op.MSet{TTL: ttl, Cond: cond}, value(w.Next())
		for key := w.Next(); key != ""; key = w.Next() {
			o.Pairs = append(o.Pairs, op.Pair{Key: []byte(key), Value: of})
		}
		return o
	case "mdelete": // KEY…
		o := op.MDelete{Cond: cond}
		for key := w.Next(); key != ""; key = w.Next() {
			o.Keys = append(o.Keys, []byte(key))
		}
		return o
	case "delete":
		return op.Delete{Key: []byte(w.Next()), Cond: cond}
	case "expire":
		return op.Expire{Key: []byte(w.Next()), TTL: ttl, Cond: cond}
	case "sweep":
		return groupop.Sweep{Limit: int(scenario.Int(s.t, w.Next()))}
	case "limit":
		return groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: scenario.Int(s.t, w.Next())})}
	}
	s.t.Fatalf("there is no command %q", name)
	return nil
}

func (s *story) condition(text string) op.Cond {
	kind, of, _ := strings.Cut(text, ":")
	switch kind {
	case "absent":
		return op.Cond{Kind: op.CondAbsent}
	case "present":
		return op.Cond{Kind: op.CondPresent}
	case "version":
		return op.Cond{Kind: op.CondVersion, Version: uint64(scenario.Int(s.t, of))}
	case "value":
		return op.Cond{Kind: op.CondValue, Value: []byte(of)}
	}
	return op.Cond{}
}

func (s *story) bound(text string) *int64 {
	if text == "" {
		return nil
	}
	n := scenario.Int(s.t, text)
	return &n
}

var repeated = regexp.MustCompile(`^(.)\*(\d+)$`)

// value reads x*100 as a hundred x, and all else as it is.
func value(text string) []byte {
	if m := repeated.FindStringSubmatch(text); m != nil {
		n, _ := strconv.Atoi(m[2])
		return bytes.Repeat([]byte(m[1]), n)
	}
	return []byte(text)
}

// describe tells a result as a person would.
func describe(o op.Op, res op.Result) string {
	if res.Err != nil {
		for _, outcome := range []error{op.ErrOutOfMemory, op.ErrSessionEnded, op.ErrRefused, op.ErrUnavailable, op.ErrUnknownOutcome} {
			if errors.Is(res.Err, outcome) {
				return fmt.Sprintf("%v: %v", outcome, res.Err)
			}
		}
	}
	var said []string
	say := func(when bool, format string, args ...any) {
		if when {
			said = append(said, fmt.Sprintf(format, args...))
		}
	}
	say(res.Unmet, "unmet")
	switch o := o.(type) {
	case txnop.Decide, txnop.GetTxn, txnop.AbortTxn:
		say(true, "%s", op.Outcome(res.Number))
		say(res.Found, "by another attempt")
	case op.Get:
		say(res.Found, "%s", abbreviate(res.Value))
		say(!res.Found, "absent")
		say(res.Number == op.InspectedProtected, "protected")
		say(res.Number == op.InspectedSticky, "sticky")
	case op.Delete:
		say(!res.Found, "absent")
	case op.Expire:
		say(!res.Found, "absent")
	case op.Add:
		say(true, "is %d", res.Number)
	case groupop.Sweep:
		say(true, "%d removed", res.Number)
	case txnop.Txn:
		for i, part := range res.Results {
			branch := o.Then
			if res.Unmet {
				branch = o.Else
			}
			say(true, "%s: %s", branch[i].Code(), describe(branch[i], part))
		}
	}
	say(res.Version > 0, "version %d", res.Version)
	say(res.TTL > 0, "ttl %v", time.Duration(res.TTL)*time.Millisecond)
	for _, item := range res.Items {
		say(item.Version > 0, "%s: version %d", item.Key, item.Version)
		say(item.Version == 0, "%s: absent", item.Key)
	}
	separator := ", "
	if _, ok := o.(txnop.Txn); ok {
		separator = "\n"
	}
	return cmp.Or(strings.Join(said, separator), "done")
}

// abbreviate returns a value, or how long it is.
func abbreviate(value []byte) string {
	if len(value) > 20 {
		return fmt.Sprintf("%d bytes", len(value))
	}
	return strconv.Quote(string(value))
}
