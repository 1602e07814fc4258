package raftfsm_test

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

// replicaPair is a state machine, and a replica of it that is restored from snapshots.
type replicaPair struct{ main, other *raftfsm.FSM }

func (p *replicaPair) apply(t *rapid.T, entry []byte) []op.Result {
	results, again := ApplyEntry(t, p.main, entry), ApplyEntry(t, p.other, entry)
	if p.main.Mark() != p.other.Mark() || !SameResults(results, again) {
		t.Fatalf("the replicas differ:\n%s\n%s", Dump(p.main), Dump(p.other))
	}
	return results
}

func (p *replicaPair) restore(t *rapid.T) { p.other = Restored(t, Persist(t, TakeSnapshot(t, p.main))) }

// anyRules returns settings in which a MiB of quota is worth 256 bytes for each slot.
func anyRules(t *rapid.T, limit int64, slots int, prefixes ...string) op.GroupSettings {
	var rules []rule.Rule
	for _, prefix := range prefixes {
		if rapid.Bool().Draw(t, "has a rule") {
			evict := rapid.SampledFrom(append(rule.PolicyNames(), "", "lru", "ttl")).Draw(t, "evict")
			rules = append(rules, rule.Rule{Prefix: prefix, Evict: evict, MaxBytes: rapid.Int64Range(0, 3).Draw(t, "quota") << 20})
		}
	}
	level := rapid.SampledFrom([]uint64{compat.Newest, compat.Newest, compat.Newest, op.SafeEviction, op.Routine, op.MemoryRules}).Draw(t, "level")
	return AtLevel(level, op.GroupSettings{
		MaxBytes: rapid.Int64Range(limit/2, limit).Draw(t, "limit"), Epoch: 3,
		Eviction: op.Eviction(rapid.Uint8Max(uint8(rule.NoEviction)).Draw(t, "policy")), Rules: op.NewGroupRules(rules, slots),
	})
}

func TestReplicasAgreeUnderRules(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := replicaPair{Limited(2500), Limited(2500)}
		t.Repeat(map[string]func(*rapid.T){
			"restore": p.restore,
			"configure": func(t *rapid.T) {
				p.apply(t, EntryOf(0, nil, groupop.Configure{Settings: anyRules(t, 3000, 1, "", "a", "{", "{s")}))
			},
			"apply": func(t *rapid.T) {
				for range 5 {
					p.apply(t, anyEntry(p.main.Time(), p.main.State().Sessions().Opened()).Draw(t, "entry").encode())
				}
			},
		})
	})
}

// rulesModel has the keys in a plain map. It judges each eviction and each refusal by docs/reference/eviction.md.
type rulesModel struct {
	replicaPair
	settings op.GroupSettings
	rules    []rule.Rule // the first one stands for no rule
	keys     map[string]ruledKey
	writes   int
	prepared op.Op // or nil
	locked   string
	attempts uint64
	flushed  bool // so the group never goes back to the settings of an older level
}

type ruledKey struct {
	length    int // of the string, or of the list
	list      bool
	protected bool
	ttl       int64
	written   int
	bytes     int64 // after the last entry
}

const modelSlots = 16

func (m *rulesModel) ruleOf(key string) (i int) {
	for j, r := range m.rules {
		if strings.HasPrefix(key, r.Prefix) {
			i = j
		}
	}
	return i
}

func (m *rulesModel) policy(key string) string {
	return m.rules[m.ruleOf(key)].Policy(rule.Policy(m.settings.Eviction)).String()
}

func (m *rulesModel) quota(i int) int64 {
	return cmp.Or(m.rules[i].MaxBytes*modelSlots/op.Slots, 1<<40)
}

func (m *rulesModel) evictable(key string) bool {
	k := m.keys[key]
	scope, _, _ := strings.Cut(strings.TrimPrefix(m.policy(key), "volatile-all"), "-")
	return !k.protected && (scope == "allkeys" || scope == "strings" && !k.list || scope == "volatile" && k.ttl != 0)
}

func (m *rulesModel) usage(i int) (keys, bytes, kept int64) {
	for key, k := range m.keys {
		if m.ruleOf(key) == i {
			if keys, bytes = keys+1, bytes+k.bytes; !m.evictable(key) {
				kept += k.bytes
			}
		}
	}
	return keys, bytes, kept
}

// mostGrowth is more than one write of the model adds, or asks room for.
const mostGrowth = 10 << 10

func anyRuledWrite(t *rapid.T) op.Write {
	key := fmt.Append(nil, rapid.SampledFrom([]string{"a", "ab", "b", "c"}).Draw(t, "prefix"), rapid.IntRange(0, 7).Draw(t, "key"))
	ttl := rapid.Int64Range(0, 5).Draw(t, "ttl") * 1000
	switch kind := rapid.IntRange(0, 9).Draw(t, "write"); {
	case kind < 4:
		return op.Element{Key: key, Name: []byte("rpush"), Args: slices.Repeat([][]byte{make([]byte, 300)}, rapid.IntRange(1, 6).Draw(t, "elements"))}
	case kind < 8:
		return op.Set{Key: key, Value: make([]byte, 300*rapid.IntRange(1, 6).Draw(t, "length")), TTL: ttl, Protect: kind == 7}
	case kind == 8:
		return op.Expire{Key: key, TTL: ttl}
	default:
		return op.Delete{Key: key}
	}
}

func (m *rulesModel) write(o op.Op) {
	key := string(o.(op.Keyful).KeyAt(op.XXHash, 0))
	k, exists := m.keys[key]
	switch o := o.(type) {
	case op.Element:
		k.list, k.length, exists = true, k.length+len(o.Args), true
	case op.Set:
		k, exists = ruledKey{length: len(o.Value), protected: o.Protect, ttl: o.TTL, bytes: k.bytes}, true
	case op.Expire:
		k.ttl = o.TTL
	default:
		exists = false
	}
	m.writes++
	k.written = m.writes
	if m.keys[key] = k; !exists {
		delete(m.keys, key)
	}
}

// step applies an operation. If it succeeds, it has the effect of a write, which may be nil.
func (m *rulesModel) step(t *rapid.T, o op.Write, effect op.Op) op.Result {
	s := m.main.State()
	crowded, settled := s.Meter().Usage().Total()-flushedBytes(s)+mostGrowth > m.settings.MaxBytes, !s.Records().Order().Classifying() && o.Code() != op.CodeConfigure
	res := m.apply(t, EntryOf(1, nil, o))[0]
	if res.Err == nil && effect != nil {
		m.write(effect)
	}
	nearQuota := func(key string, keptOnly bool) bool {
		_, used, kept := m.usage(m.ruleOf(key))
		if keptOnly {
			used = kept
		}
		return used+mostGrowth/3 > m.quota(m.ruleOf(key))
	}
	if KindOf(res) == op.KindOutOfMemory && !crowded && !nearQuota(string(KeyOf(o)), true) {
		t.Fatalf("refused, though there is room: %v", res.Err)
	}
	left := maps.Clone(m.keys)
	maps.DeleteFunc(left, func(key string, _ ruledKey) bool {
		return s.Records().Ref(op.XXHash.SlotOf([]byte(key)), []byte(key)).Stamp == 0
	})
	for key, k := range m.keys {
		if _, stays := left[key]; stays {
			continue
		}
		if !m.evictable(key) || k.list && key == m.locked || !crowded && !nearQuota(key, false) {
			t.Fatalf("%s was evicted under %s: %+v", key, m.policy(key), k)
		}
		if m.prepared == nil && m.spared(key, left) {
			t.Fatalf("%s was evicted while keys with a TTL hold over a quarter: %+v", key, left)
		}
		for other := range left {
			if settled && m.prepared == nil && m.goesFirst(other, key) {
				t.Fatalf("%s was evicted before %s under %s", key, other, m.policy(key))
			}
		}
	}
	if len(left) < len(m.keys) && s.Records().Flushes().Pending() && !s.Records().Partitions().HasQuota() {
		t.Fatalf("keys were evicted while flushed ones take memory: %+v", m.main.Stats())
	}
	m.keys = left
	m.checkKeys(t)
	return res
}

func (m *rulesModel) goesFirst(a, b string) bool {
	switch x, y := m.keys[a], m.keys[b]; {
	case m.ruleOf(a) != m.ruleOf(b) || !m.evictable(a):
		return false
	case m.volatileFirst(a) && x.ttl == 0 && y.ttl != 0 && m.mayPreferVolatile(a):
		return false
	case m.policy(a) == "volatile-ttl":
		return x.ttl < y.ttl && x.written != m.writes
	default:
		return strings.HasSuffix(m.policy(a), "lru") && x.written < y.written
	}
}

func (m *rulesModel) volatileFirst(key string) bool {
	return m.settings.SafeEviction && strings.Contains(m.policy(key), "allstrings")
}

// volatileBytes sums the evictable keys with a TTL, of the group and of one rule. It leaves out the key that was written last.
func (m *rulesModel) volatileBytes(keys map[string]ruledKey, i int) (ofGroup, ofRule int64) {
	for key, k := range keys {
		if k.ttl == 0 || !m.evictable(key) || k.written == m.writes {
			continue
		}
		ofGroup += k.bytes
		if m.ruleOf(key) == i {
			ofRule += k.bytes
		}
	}
	return ofGroup, ofRule
}

// spared reports whether neither the limit nor a quota may evict a key, given the keys that are left.
func (m *rulesModel) spared(key string, left map[string]ruledKey) bool {
	i := m.ruleOf(key)
	ofGroup, ofRule := m.volatileBytes(left, i)
	byQuota := m.rules[i].MaxBytes == 0 || ofRule > m.quota(i)/4
	return m.volatileFirst(key) && m.keys[key].ttl == 0 && byQuota && ofGroup > m.settings.MaxBytes/4
}

// mayPreferVolatile reports whether keys with a TTL may have held over a quarter during the last write.
func (m *rulesModel) mayPreferVolatile(key string) bool {
	i := m.ruleOf(key)
	ofGroup, ofRule := m.volatileBytes(m.keys, i)
	var last int64
	for _, k := range m.keys {
		if k.written == m.writes && k.ttl != 0 {
			last = k.bytes + mostGrowth/3
		}
	}
	return ofGroup+last > m.settings.MaxBytes/4 || ofRule+last > m.quota(i)/4
}

// checkKeys wants each key whole, measures it, and compares the counts of the rules.
func (m *rulesModel) checkKeys(t *rapid.T) {
	s := m.main.State()
	for key, k := range m.keys {
		root := s.Records().Ref(op.XXHash.SlotOf([]byte(key)), []byte(key))
		length := len(root.Value)
		if k.bytes = lru.Cost(len(key), length); k.list {
			res := Read(m.main, op.Elements{Key: root.Key, Name: []byte("lrange"), Args: bytes.Fields([]byte("0 -1"))}, 0, nil)
			all, _ := res.ElementsHere()
			length = len(all.List)
			for _, page := range Items(CacheOf(s), root.Slot) {
				if bytes.HasPrefix(page.Key, op.AttachedKey(root.Slot, op.PageKind, root.Value[1:9])) {
					k.bytes += lru.Cost(len(page.Key), len(page.Value))
				}
			}
		}
		if m.keys[key] = k; length != k.length {
			t.Fatalf("%s has length %d, want %d", key, length, k.length)
		}
	}
	if got := m.other.Stats().Keys; got != int64(len(m.keys)) {
		t.Fatalf("%d keys, want %d", got, len(m.keys))
	}
	for i, got := range m.other.Usage().Rules().Rules {
		countsFlushed := s.Records().Flushes().Pending() && (i == 0 || !m.settings.Tenants)
		if keys, used, _ := m.usage(i); !s.Records().Order().Classifying() && !countsFlushed && (got.Keys != keys || got.Bytes != used) {
			t.Fatalf("got %+v, want %d keys of %d bytes", got, keys, used)
		}
	}
}

func (m *rulesModel) configure(t *rapid.T) {
	m.settings = anyRules(t, 40<<10, modelSlots, "a", "ab", "b")
	m.settings.Routine = m.settings.Routine || m.flushed
	m.settings.Compact = m.settings.Routine
	rules, _, _ := m.settings.Rules.Decode()
	m.rules = append([]rule.Rule{{}}, rules...)
	for i := range rules {
		got := Read(m.main, op.MeasureRule{Rules: m.settings.Rules, Index: i}, 0, nil)
		if _, want, _ := m.usage(i + 1); got.Number != want {
			t.Fatalf("%+v would have %d bytes, want %d", rules[i], got.Number, want)
		}
	}
	m.step(t, groupop.Configure{Settings: m.settings}, nil)
}

// transact prepares a push, or commits it.
func (m *rulesModel) transact(t *rapid.T) {
	if push := m.prepared; push != nil {
		m.prepared, m.locked = nil, ""
		m.step(t, txnop.Finish{Attempt: AttemptOf(1, m.attempts), Commit: true, Forget: true}, push)
		return
	}
	push, ok := anyRuledWrite(t).(op.Element)
	if !ok {
		return
	}
	m.attempts++
	m.prepared, m.locked = push, string(push.Key)
	if m.step(t, txnop.Prepare{Attempt: AttemptOf(1, m.attempts), Ops: []op.Op{push}}, nil).Err != nil {
		m.prepared, m.locked = nil, ""
	}
}

// flush removes all keys but the locked one.
func (m *rulesModel) flush(t *rapid.T) {
	if m.settings.Compact {
		m.flushed = true
		maps.DeleteFunc(m.keys, func(key string, _ ruledKey) bool { return key != m.locked })
	}
	res := m.step(t, FlushOf(AllDatabases, rapid.SampledFrom([]int{0, 0, 100}).Draw(t, "limit")), nil)
	if want := !m.settings.Compact || m.locked != ""; res.Unmet != want {
		t.Fatalf("flush: %+v, want unmet %v", res, want)
	}
}

// settle sweeps until nothing is due. Then all limits hold, unless nothing can be evicted.
func (m *rulesModel) settle(t *rapid.T) {
	for m.step(t, groupop.Sweep{Limit: 2}, nil).Number > 0 {
	}
	for i := range m.rules {
		_, used, kept := m.usage(i)
		if m.prepared == nil && used > kept && (used > m.quota(i) || m.main.Stats().Bytes > m.settings.MaxBytes) {
			t.Fatalf("%+v has %d bytes, of which it keeps %d; the group: %+v", m.rules[i], used, kept, m.main.Stats())
		}
	}
	if m.prepared == nil && m.main.Usage().SweepDue(0) {
		t.Fatal("a sweep is due, and does nothing")
	}
}

func TestEvictionsFollowPoliciesAndRules(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := &rulesModel{replicaPair: replicaPair{Limited(1 << 20), Limited(1 << 20)}, keys: map[string]ruledKey{}}
		m.configure(t)
		write := func(t *rapid.T) {
			for range 6 {
				switch o := anyRuledWrite(t); rapid.IntRange(0, 2).Draw(t, "within") {
				case 0:
					m.step(t, txnop.Txn{Then: []op.Op{o}}, o)
				default:
					m.step(t, o, o)
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"write": write, "write more": write, "configure": m.configure, "restore": m.restore, "transact": m.transact, "settle": m.settle,
			"flush": m.flush,
			"sweep": func(t *rapid.T) { m.step(t, groupop.Sweep{Limit: 1}, nil) },
		})
		if m.prepared != nil {
			m.transact(t)
		}
		for _, key := range slices.Sorted(maps.Keys(m.keys)) {
			m.step(t, op.Delete{Key: []byte(key)}, op.Delete{Key: []byte(key)})
		}
		m.settle(t)
		if s := m.main.State(); s.Meter().Usage().Total() != 0 || HasLeftoverCounts(s) {
			t.Fatalf("%d bytes are left without keys: %+v", s.Meter().Usage().Total(), s.Records().Partitions())
		}
	})
}
