package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// protection tells how what stands at key is kept from eviction.
func protection(t *testing.T, n *testNode, key string) int64 {
	t.Helper()
	res := n.Do(op.Request{Op: op.Get{Key: []byte(key), Inspect: true}})
	if res.Err != nil || !res.Found {
		t.Fatalf("%q: %+v, %v", key, res, res.Err)
	}
	return res.Number
}

// TestWhatChangesARecordKeepsItsProtection, in and outside transactions and scripts. What
// replaces it does not.
func TestWhatChangesARecordKeepsItsProtection(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	c := connect(t, n)
	for command, want := range map[string]int64{
		"APPEND k 1": 1, "SETRANGE k 0 1": 1, "INCRBYFLOAT k 1.5": 1, "INCR k": 1, "GETEX k EX 100": 1, "GETEX k PERSIST": 1, "EXPIRE k 100": 1,
		"PEXPIRE k 100000 GT": 1, "PERSIST k": 1, "SET k 2 KEEPTTL": 1, "SET k 2 KEEPTTL GET": 1, "SET k 2 IFNE 3 KEEPTTL": 1,
		"RENAME k moved": 1, "RENAMENX k moved": 1, "COPY k moved": 1,
		"SET k 2": 0, "SET k 2 GET": 0, "GETSET k 2": 0, "MSET k 2": 0, "SETEX k 100 2": 0,
	} {
		words := strings.Split(command, " ")
		for form, lines := range map[string][]string{
			"alone":          {command},
			"in MULTI":       {"MULTI", "GET k", command, "EXEC"},
			"after a change": {"MULTI", "APPEND k 1", command, "EXEC"},
			"in a script":    {"EVAL return(redis.call(unpack(ARGV))) 0 " + command},
		} {
			n.Do(op.Request{Op: op.Set{Key: []byte("k"), Value: []byte("1"), Protect: true, TTL: 50_000}})
			n.Do(op.Request{Op: op.Delete{Key: []byte("moved")}})
			for _, line := range lines {
				if answer := c.do(line); strings.Contains(answer, "-") {
					t.Errorf("%s %s: %s", command, form, answer)
				}
			}
			key := "k"
			if words[len(words)-1] == "moved" {
				key = "moved"
			}
			if got := protection(t, n, key); got != want {
				t.Errorf("%s %s: protection %d, want %d", command, form, got, want)
			}
		}
	}
}

// TestLocksAreSticky in whatever way a library takes them and renews them. A cached value that
// is simply set is not.
func TestLocksAreSticky(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	c := connect(t, n)
	for name, tc := range map[string]struct {
		lines []string
		want  int64
	}{
		"SET NX PX":              {[]string{"SET l t NX PX 9000"}, 2},
		"SET NX GET":             {[]string{"SET l t NX GET EX 9"}, 2},
		"SETNX and EXPIRE":       {[]string{"SETNX l t", "EXPIRE l 9"}, 2},
		"MSETNX and PEXPIRE":     {[]string{"MSETNX l t m t", "PEXPIRE l 9000"}, 2},
		"in MULTI":               {[]string{"MULTI", "SET l t NX PX 9000", "EXEC"}, 2},
		"by WATCH":               {[]string{"WATCH l", "MULTI", "SET l t PX 9000", "EXEC"}, 2},
		"by a script, with NX":   {[]string{"EVAL return(redis.call('setnx',KEYS[1],'t')+redis.call('pexpire',KEYS[1],9000)) 1 l"}, 2},
		"by a script, with GET":  {[]string{"EVAL if(not(redis.call('get',KEYS[1])))then\nredis.call('set',KEYS[1],'t','px',9000)end 1 l"}, 2},
		"by redislock":           {[]string{"EVAL redis.call('msetnx',KEYS[1],'t');return(redis.call('pexpire',KEYS[1],9000)) 1 l"}, 2},
		"renewed":                {[]string{"SET l t NX PX 9000", "PEXPIRE l 8000"}, 2},
		"renewed by SET XX":      {[]string{"SET l t NX PX 9000", "SET l t XX PX 9000"}, 2},
		"renewed by a script":    {[]string{"SET l t NX PX 9000", "EVAL return(redis.call('set',KEYS[1],'t','px',9000)) 1 l"}, 2},
		"released, then a value": {[]string{"SET l t NX PX 9000", "DEL l", "SET l v EX 9"}, 0},
		"a value":                {[]string{"SET l v EX 9"}, 0},
		"a counter":              {[]string{"INCR l", "EXPIRE l 9"}, 0},
		"a script's counter":     {[]string{"EVAL return(redis.call('incr',KEYS[1])) 1 l"}, 0},
		"a queue's counter":      {[]string{"EVAL redis.call('incr',KEYS[1]);return(redis.call('rpush','m',1)) 1 l", "INCR l"}, 1},
		"a queue's statistics":   {[]string{"EVAL redis.call('set',KEYS[1],1,'ex',9);return(redis.call('rpush','m',1)) 1 l"}, 0},
	} {
		c.do("DEL l m")
		for _, line := range tc.lines {
			if answer := c.do(line); strings.HasPrefix(answer, "-") {
				t.Errorf("%s: %s", name, answer)
			}
		}
		if got := protection(t, n, "l"); got != tc.want {
			t.Errorf("%s: %d, want %d", name, got, tc.want)
		}
	}
}

// TestNoFloodTakesALockAway, also if all that comes is set only because its key does not exist.
func TestNoFloodTakesALockAway(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	c := connect(t, n)
	if res := n.Do(op.Request{Op: clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"}}); res.Err != nil {
		t.Fatal(res.Err)
	}
	for _, line := range []string{
		"SET {l}1 t NX PX 90000", "SET {l}2 t NX EX 90 GET", "EVAL redis.call('msetnx',KEYS[1],'t');return(redis.call('pexpire',KEYS[1],90000)) 1 {l}3",
		"WATCH {l}4", "MULTI", "SET {l}4 t PX 90000", "EXEC", "SET {l}5 t NX PX 9000", "EVAL return(redis.call('set',KEYS[1],'t','px',90000)) 1 {l}5",
		"SETNX {l}6 t", "EXPIRE {l}6 90", "SETNX {l}7 t", "MULTI", "GET {l}7", "PEXPIRE {l}7 90000", "EXEC", "SETNX {l}8 t", "EXPIRE {l}8 90 NX",
	} {
		if answer := c.do(line); strings.HasPrefix(answer, "-") {
			t.Errorf("%s: %s", line, answer)
		}
	}
	for round, there := 0, ":1"; there == ":1"; round++ { // until the first record of a round is evicted
		for i := range 30 {
			c.want(fmt.Sprintf("SETNX {l}%d/%d %s", round, i, strings.Repeat("v", 60_000)), ":1")
		}
		there = c.do(fmt.Sprintf("EXISTS {l}%d/0", round))
	}
	c.want("MGET {l}1 {l}2 {l}3 {l}4 {l}5 {l}6 {l}7 {l}8", "[t t t t t t t t]")
}

// TestNoCommandNamesARecordOfTheNodes, neither to read nor to write it.
func TestNoCommandNamesARecordOfTheNodes(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	n.look = func(op.Lookup) bool { return true }
	c := connect(t, n)
	own := string(op.AttachedKey(5, op.AnswerKind, []byte("answer")))
	n.Do(op.Request{Op: op.Set{Key: []byte(own), Value: []byte("1"), Protect: true}})
	for _, command := range []string{
		"GET #", "SET # 2", "SETNX # 2", "MSET k 1 # 2", "MSETNX # 2", "APPEND # 2", "INCR #", "DEL #", "DEL k #", "UNLINK #", "GETDEL #", "EXPIRE # 1", "PERSIST #",
		"RENAME # k", "RENAME k #", "COPY k #", "COPY # k", "TYPE #", "STRLEN #", "EXISTS #", "MGET k #", "TTL #", "WATCH #", "OBJECT ENCODING #", "MEMORY USAGE #",
		"EVAL return(redis.call('set',KEYS[1],'2')) 1 #", "EVAL return(redis.call('get',KEYS[1])) 1 #",
	} {
		if answer := c.do(strings.ReplaceAll(command, "#", own)); !strings.HasPrefix(answer, "-ERR") || !strings.Contains(answer, "choose another key") {
			t.Errorf("%s: %q", command, answer)
		}
	}
	c.want("MULTI", "+OK")
	c.do("SET " + own + " 2")
	if answer := c.do("EXEC"); !strings.HasPrefix(answer, "-EXECABORT") {
		t.Errorf("EXEC: %q", answer)
	}
	c.want("KEYS *", "[]")
	c.want("KEYS "+own, "[]")
	c.want("RANDOMKEY", "nil")
	if res := n.Do(op.Request{Op: op.Get{Key: []byte(own)}}); string(res.Value) != "1" {
		t.Errorf("the record has changed: %+v", res)
	}
}

// TestFlushFreesTheNodesRecordsToo: media types at once, answers under idempotency keys after a
// minute, so that a request which is being repeated is not done twice. Locks, guards and limits are no keys: they stay as they are.
func TestFlushFreesTheNodesRecordsToo(t *testing.T) {
	const repeatsFor = 60_000 // ms for which an answer outlasts a flush
	t.Parallel()
	n := newTestNode(t)
	c := connect(t, n)
	key := func(slot uint16, kind op.RecordKind) []byte { return op.AttachedKey(slot, kind, []byte("name")) }
	const hour = 3600_000
	for slot := uint16(0); slot < op.Slots; slot += 7 {
		for _, o := range []op.Op{
			op.Set{Key: key(slot, op.MediaKind), Protect: true}, op.Set{Key: key(slot, op.AnswerKind), Rationed: true, TTL: hour}, op.Set{Key: key(slot, op.ClaimKind), Rationed: true, TTL: 1000},
			op.Set{Key: key(slot, op.LockKind), Protect: true, TTL: hour}, op.Set{Key: key(slot, op.GuardKind), Protect: true}, op.Set{Key: key(slot, op.LimitKind), TTL: hour},
		} {
			if res := n.Do(op.Request{Op: o}); res.Err != nil {
				t.Fatal(res.Err)
			}
		}
	}
	c.want("FLUSHALL", "+OK")
	for slot := uint16(0); slot < op.Slots; slot += 7 {
		for kind, most := range map[op.RecordKind]int64{op.MediaKind: 0, op.AnswerKind: repeatsFor, op.ClaimKind: 1000} {
			res := n.Do(op.Request{Op: op.Get{Key: key(slot, kind)}})
			if res.Found && (most == 0 || res.TTL > most) || !res.Found && kind == op.AnswerKind {
				t.Fatalf("slot %d, kind %d: %+v", slot, kind, res)
			}
		}
		for _, kind := range []op.RecordKind{op.LockKind, op.GuardKind, op.LimitKind} {
			if res := n.Do(op.Request{Op: op.Get{Key: key(slot, kind)}}); !res.Found || res.TTL > 0 && res.TTL <= repeatsFor {
				t.Fatalf("slot %d, kind %d: %+v", slot, kind, res)
			}
		}
	}
}

// TestJobsAreNumberedWithoutTheAbilityToProtect, with and without a replica here. A protected copy needs that ability.
func TestJobsAreNumberedWithoutTheAbilityToProtect(t *testing.T) {
	t.Parallel()
	for _, remote := range []bool{false, true} {
		n := newTestNode(t)
		n.remote = remote
		_, c := connectShop(t, n)
		for _, want := range []string{":1", ":2"} {
			c.wantEval(want, `return redis.call("rpush", "shop:jobs", redis.call("incr", KEYS[1]))`, "1", "shop:id")
		}
		if got := protection(t, n, "shop:id"); got != op.InspectedProtected {
			t.Errorf("the counter has the protection %d", got)
		}
		c.want("COPY shop:id shop:copy", "-NOPERM the user shop lacks the ability protect")
		c.wantEval("+OK", `return redis.call("set", "shop:lock", 1, "nx", "px", 10000)`, "0")
	}
}

func TestFlushDBRemovesDeliveriesAndMediaTypesOfItsDatabase(t *testing.T) {
	t.Parallel()
	for flushed := range command.DB(2) {
		n := newTestNode(t)
		c := connect(t, n)
		attached := map[string]command.DB{}
		for db := range command.DB(2) {
			key := db.Key([]byte("k"))
			name := op.NewDeliverySource(n.ID(), 0).Name(uint64(db)) // that of an unknown node would be put back after a second
			c.want(fmt.Sprint("SELECT ", db), "+OK")
			c.want("RPUSH k a b", ":2")
			n.Do(op.Request{Op: op.Pop{Element: op.Element{Key: key, Name: []byte("lpop")}, Delivery: name}})
			n.Do(op.Request{Op: op.Set{Key: testhash.Hash().MediaKey(key)}})
			attached[string(testhash.Hash().DeliveryKey(key, name))], attached[string(testhash.Hash().MediaKey(key))] = db, db
		}
		c.want(fmt.Sprint("SELECT ", flushed), "+OK")
		c.want("FLUSHDB", "+OK")
		for key, db := range attached {
			if found := n.Do(op.Request{Op: op.Stat{Key: []byte(key)}}).Found; found != (db != flushed) {
				t.Errorf("after FLUSHDB in %d, %.13q of database %d is there: %v", flushed, key, db, found)
			}
		}
	}
}
