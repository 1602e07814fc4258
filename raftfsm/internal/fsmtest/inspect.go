package fsmtest

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
	"github.com/ringraft/ringraft/raftfsm/internal/state"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// Read is ReadInto with memory of its own.
func Read(f *raftfsm.FSM, o op.Read, clock int64, hint func(key []byte)) op.Result {
	res, _ := f.Reads().ReadInto(nil, o, clock, hint)
	return res
}

func Get(f *raftfsm.FSM, key string, clock int64) op.Result {
	return Read(f, op.Get{Key: []byte(key)}, clock, nil)
}

// Dump is all of a state that replicas must agree on, and the old marks that follow
// from it.
func Dump(f *raftfsm.FSM) string {
	var b strings.Builder
	s := f.State()
	fmt.Fprintf(&b, "applied %d time %d limit %d stamp %d bytes %d protected %d digest %016x\n",
		f.Applied(), s.Now(), s.Records().Settings().MaxBytes, s.Records().Cache().Stamp(), s.Records().Cache().Bytes(), CacheOf(s).ProtectedBytes(), s.Digest())
	for slot, version := range s.Records().Versions() {
		if version == 0 {
			continue
		}
		fmt.Fprintf(&b, "slot %d version %d\n", slot, version)
		for _, ref := range Items(CacheOf(s), uint16(slot)) {
			fmt.Fprintf(&b, "  %q %q v%d d%d p%v sticky %v s%d old %v\n", ref.Key, ref.Value, ref.Version, ref.Deadline,
				ref.Protected, ref.Sticky, ref.Stamp, s.Records().Cache().Old(ref.Slot, ref.Key))
		}
	}
	t := s.Records()
	fmt.Fprintf(&b, "census %x, clock %+v\n", crc32.ChecksumIEEE(fmt.Append(nil, *t.Census())), t.Clock().Stored())
	fmt.Fprintf(&b, "deliveries %v, prefix locks %q\n", t.Deliveries(), t.PrefixLocks().All())
	fmt.Fprintf(&b, "databases %v\n", f.Usage().CountKeys(0, database.Count-1, false))
	fmt.Fprintf(&b, "sessions %d of %d, %d bytes\n", s.Sessions().Len(), s.Sessions().Opened(), s.Sessions().Bytes())
	for _, x := range s.Sessions().Copies() {
		fmt.Fprintf(&b, "  %d of %d, digest %x: %x\n", x.ID(), x.Owner(), x.Digest(), x.AppendTo(nil))
	}
	fmt.Fprintf(&b, "transactions %d bytes, %d parts, %d decisions, locks %q\n", s.Txns().Bytes(), s.Txns().NumParts(), s.Txns().NumDecisions(),
		s.Txns().LockedKeys())
	for _, r := range sortedTxns(s) {
		fmt.Fprintf(&b, "  %x %x\n", r.Key, r.Encoded())
	}
	return b.String()
}

// Items returns the records of a slot by ascending key.
func Items(c *lru.Cache, slot uint16) []lru.Ref {
	var all []lru.Ref
	c.Walk(slot, 0, math.MaxInt64, func(r lru.Ref) { all = append(all, r) })
	slices.SortFunc(all, func(a, b lru.Ref) int { return bytes.Compare(a.Key, b.Key) })
	return all
}

// BlockOf encodes a slot, as nothing if it was never written.
func BlockOf(s *state.State, slot uint16) []byte {
	if s.Records().Versions()[slot] == 0 {
		return nil
	}
	b := gather.Buffer{B: snapfile.AppendBlockHead(nil, slot, s.Records().Versions()[slot])}
	for _, r := range Items(CacheOf(s), slot) {
		snapfile.AppendRecord(&b, r)
	}
	return b.Bytes()
}

func sortedTxns(s *state.State) []*txns.Record {
	list := s.Txns().Records()
	txns.Sort(list)
	return list
}

// Recount computes the digest from the records, sessions and rules.
func Recount(t Failer, f *raftfsm.FSM) uint64 {
	t.Helper()
	CheckRecency(t, f)
	var count snapfile.Tally
	for slot := range op.Slots {
		if block := BlockOf(f.State(), uint16(slot)); len(block) > 0 {
			if _, err := count.AddBlock(block, nil); err != nil {
				t.Fatalf("recount slot %d: %v", slot, err)
			}
		}
	}
	for _, x := range f.State().Sessions().Copies() {
		if _, err := count.AddSession(x.AppendTo(nil)); err != nil {
			t.Fatalf("recount: %v", err)
		}
	}
	for _, r := range sortedTxns(f.State()) {
		if _, err := count.AddTxn(r.Encoded()); err != nil {
			t.Fatalf("recount: %v", err)
		}
	}
	count.Rules = digest.RulesTerm(records.HashRules(f.State().Records().Settings().Rules), f.State().Records().Cache().Unclassified())
	return count.Digest(snapfile.Header{
		MaxBytes: f.State().Records().Settings().Packed(), Epoch: f.State().Records().Settings().Epoch, Time: f.State().Now(), Stamp: f.State().Records().Cache().Stamp(), Opened: f.State().Sessions().Opened(),
	})
}

// HasLeftoverCounts reports whether the partitions of an empty state still count something.
func HasLeftoverCounts(s *state.State) bool {
	p := reflect.ValueOf(s.Records().Partitions()).Elem()
	return s.Records().Partitions().Evictable() != 0 || p.FieldByName("volatile").Int() != 0 || p.FieldByName("pages").Len() != 0
}

// CacheOf also gives the methods that change records.
func CacheOf(s *state.State) *lru.Cache { return s.Records().Cache().(*lru.Cache) }

// AttachedRecords counts the records that are no keys of clients.
func AttachedRecords(s *state.State) (n int64) {
	for kind := op.MediaKind; kind < op.MaxKinds; kind++ {
		n += s.Records().Census().Records(kind)
	}
	return n
}

// StingyReader has memory for so many bytes.
type StingyReader struct {
	Most  int
	Asked []int
}

func (r *StingyReader) Reserve(bytes int) bool {
	r.Asked = append(r.Asked, bytes)
	return bytes <= r.Most
}

// Scanned returns the sorted keys of clients.
func Scanned(f *raftfsm.FSM) (keys []string) {
	for cursor := op.ScanCursor(0, nil); len(cursor) > 0; {
		res := Read(f, op.Scan{Cursor: cursor, Last: op.Slots - 1, Limit: op.MaxKeys}, 0, nil)
		for _, it := range res.Items {
			keys = append(keys, string(it.Key))
		}
		cursor = res.Next
	}
	slices.Sort(keys)
	return keys
}

// Unread returns the events that a group has not handled, and how many are missing before the first one.
func Unread(t testing.TB, f *raftfsm.FSM, clock int64, group string) (bodies []string, missed uint64) {
	t.Helper()
	res, _ := f.Reads().ReadInto(nil, outboxop.ReadEvents{Outbox: Orders, Group: []byte(group), Last: op.Slots - 1, Limit: op.MaxKeys}, clock, nil)
	parts, err := outboxop.DecodeEventParts(res.Detail)
	if err != nil || res.Err != nil {
		t.Fatal(err, res.Err)
	}
	for _, p := range parts {
		missed += p.Missed
		for _, e := range p.Events {
			bodies = append(bodies, string(e.Body))
		}
	}
	return bodies, missed
}

// CheckRecency fails if a record was counted in one period, and taken from another.
func CheckRecency(t Failer, f *raftfsm.FSM) {
	t.Helper()
	var evictable int64
	p := f.State().Records().Partitions()
	for i := range p.Partitions() {
		evictable += p.At(i).Bytes - p.At(i).Unevictable
	}
	report := f.Order().Recency()
	if got := report.Group.Bytes(); got != evictable {
		t.Fatalf("the uses have %d bytes, and %d can be evicted", got, evictable)
	}
	for _, s := range append(slices.Collect(maps.Values(report.Quotas)), report.Group) {
		if slices.ContainsFunc(s.Latest(), func(u recency.Use) bool { return u.Bytes < 0 }) {
			t.Fatalf("the uses are %v", s)
		}
	}
}

func AllKeys(f *raftfsm.FSM) string {
	var keys []string
	for slot := range CacheOf(f.State()).Slots() {
		for _, ref := range Items(CacheOf(f.State()), slot) {
			keys = append(keys, string(ref.Key))
		}
	}
	slices.Sort(keys)
	return strings.Join(keys, " ")
}
