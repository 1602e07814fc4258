package admin

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/processors"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// traffic is a session of HOTKEYS. It finds the keys that keep this node busy, and those that cause most bytes between it and its Redis clients.
// Without a session, it costs nothing.
type traffic struct {
	times, sizes bool          // what is counted per key
	slots        []uint16      // whose keys are counted, in order; nil: those of all slots
	count        int           // of keys to show
	ratio        int           // one of so many commands is looked at
	limit        time.Duration // 0: until HOTKEYS STOP
	begun        time.Time

	mu            sync.Mutex
	timer         *time.Timer      // ends the session after limit
	ended         time.Time        // zero: it runs
	user, system  [2]time.Duration // processor time of this process at the start and at the end
	all, selected effort           // of all commands with keys, and of those with keys in slots
	byTime        reqlog.Sketch
	bySize        reqlog.Sketch
}

// effort is what commands cost this node.
type effort struct {
	took time.Duration // without the wait for the log
	size int64         // bytes of commands and answers
}

func (e *effort) add(x effort) {
	e.took += x.took
	e.size += x.size
}

// runs reports whether the session still counts.
func (t *traffic) runs() bool {
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended.IsZero()
}

// stop ends the session. It returns false if it has ended before.
func (t *traffic) stop() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.ended.IsZero() {
		return false
	}
	if t.timer != nil {
		t.timer.Stop()
	}
	t.ended = time.Now()
	t.user[1], t.system[1] = processors.Time()
	return true
}

// note counts what a command has cost, in equal parts for its keys.
func (t *traffic) note(cost effort, keys ...[]byte) {
	if len(keys) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.ended.IsZero() {
		return
	}
	t.all.add(cost)
	if !slices.ContainsFunc(keys, t.counts) {
		return
	}
	t.selected.add(cost)
	if t.ratio > 1 && rand.IntN(t.ratio) > 0 {
		return
	}
	for _, key := range keys {
		if !t.counts(key) {
			continue
		}
		if t.times {
			t.byTime.Add(key, uint64(cost.took.Microseconds())/uint64(len(keys))*uint64(t.ratio))
		}
		if t.sizes {
			t.bySize.Add(key, uint64(cost.size)/uint64(len(keys))*uint64(t.ratio))
		}
	}
}

func (t *traffic) counts(key []byte) bool {
	if t.slots == nil {
		return true
	}
	_, found := slices.BinarySearch(t.slots, keyslot.Of(key))
	return found
}

// HotKeysCommands returns the subcommands of HOTKEYS.
func HotKeysCommands() []Subcommand {
	return []Subcommand{
		{Name: "start", Arity: -2, Summary: "Begins a search.", Tips: "request_policy:special", Shown: "-stale", Serve: hotKeysStart},
		{Name: "get", Arity: 2, Summary: "Shows the keys that were found.",
			Tips: "nondeterministic_output request_policy:special response_policy:special", Shown: "-stale", Serve: hotKeysGet},
		{Name: "stop", Arity: 2, Summary: "Ends the search, and keeps its results.",
			Tips: "request_policy:special", Shown: "-stale", Serve: func(c *Client, _ command.Request, r *wire.Reply) error {
				if t := c.Server.traffic.Load(); t != nil && t.stop() {
					r.OK()
				} else {
					r.Null()
				}
				return nil
			}},
		{Name: "reset", Arity: 2, Summary: "Drops the results of a search that has ended.",
			Tips: "request_policy:special", Shown: "-stale", Serve: func(c *Client, _ command.Request, r *wire.Reply) error {
				if c.Server.traffic.Load().runs() {
					return wire.Error("ERR hotkey tracking session in progress, stop tracking first")
				}
				c.Server.traffic.Store(nil)
				r.OK()
				return nil
			}},
	}
}

func hotKeysStart(c *Client, q command.Request, r *wire.Reply) error {
	before := c.Server.traffic.Load()
	if before.runs() {
		return wire.Error("ERR hotkey tracking session already in progress")
	}
	t := &traffic{count: 10, ratio: 1}
	options, err := t.parseMetrics(q.Args[1:])
	if err != nil {
		return err
	}
	for len(options) > 0 {
		name := strings.ToLower(string(options[0]))
		if len(options) == 1 {
			return wire.ErrSyntax
		}
		n, ok := number.ParseInteger(options[1])
		options = options[2:]
		switch {
		case name == "count" && (!ok || n < 1 || n > 64):
			return wire.Error("ERR COUNT must be between 1 and 64")
		case name == "count":
			t.count = int(n)
		case name == "duration" && (!ok || n < 0 || n > 1_000_000):
			return wire.Error("ERR DURATION must be between 0 and 1000000")
		case name == "duration":
			t.limit = time.Duration(n) * time.Second
		case name == "sample" && (!ok || n < 1 || n > math.MaxInt32):
			return wire.Error("ERR SAMPLE ratio must be positive")
		case name == "sample":
			t.ratio = int(n)
		case name == "slots" && (!ok || n < 1 || n > topology.Slots):
			return wire.Error("ERR SLOTS count must be between 1 and 16384")
		case name == "slots" && int(n) > len(options):
			return wire.Error("ERR not enough slot numbers provided")
		case name == "slots":
			if t.slots, err = parseSlots(options[:n]); err != nil {
				return err
			}
			options = options[n:]
		default:
			return wire.ErrSyntax
		}
	}
	t.begun = time.Now()
	t.user[0], t.system[0] = processors.Time()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !c.Server.traffic.CompareAndSwap(before, t) {
		return wire.Error("ERR hotkey tracking session already in progress")
	}
	if t.limit > 0 {
		t.timer = time.AfterFunc(t.limit, func() { t.stop() })
	}
	r.OK()
	return nil
}

// parseMetrics reads what METRICS selects, and returns the arguments behind it.
func (t *traffic) parseMetrics(args [][]byte) (rest [][]byte, err error) {
	if len(args) < 2 || !strings.EqualFold(string(args[0]), "metrics") {
		return nil, wire.Error("ERR METRICS parameter is required")
	}
	n, ok := number.ParseInteger(args[1])
	switch {
	case !ok || n < 1 || n > 2:
		return nil, wire.Error("ERR METRICS count must be > 0 and <= 2")
	case int(n) > len(args)-2:
		return nil, wire.Error("ERR METRICS count does not match number of metric types provided")
	}
	for _, metric := range args[2 : 2+n] {
		chosen := &t.sizes
		switch strings.ToLower(string(metric)) {
		case "net":
		case "cpu":
			chosen = &t.times
		default:
			return nil, wire.Error("ERR METRICS no valid metrics passed. Supported: CPU, NET")
		}
		if *chosen {
			return nil, wire.Error("ERR METRICS " + strings.ToUpper(string(metric)) + " defined more than once!")
		}
		*chosen = true
	}
	return args[2+n:], nil
}

func parseSlots(args [][]byte) (slots []uint16, err error) {
	for _, arg := range args {
		n, ok := number.ParseInteger(arg)
		if !ok || n < 0 || n >= topology.Slots {
			return nil, wire.Error("ERR Invalid or out of range slot")
		}
		slots = append(slots, uint16(n))
	}
	slices.Sort(slots)
	if len(slices.Compact(slices.Clone(slots))) < len(slots) {
		return nil, wire.Error("ERR duplicate slot number")
	}
	return slots, nil
}

func hotKeysGet(c *Client, _ command.Request, r *wire.Reply) error {
	t := c.Server.traffic.Load()
	if t == nil {
		r.Null()
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	runs, took := t.ended.IsZero(), t.ended.Sub(t.begun)
	if runs {
		took = time.Since(t.begun)
		t.user[1], t.system[1] = processors.Time()
	}
	fields := 7
	if t.slots != nil {
		fields += 2
	}
	if t.times {
		fields += 3
	}
	if t.sizes {
		fields += 2
	}
	r.Array(1)
	r.Dict(fields)
	r.Text("tracking-active")
	r.Flag(runs)
	r.Field("sample-ratio", int64(t.ratio))
	r.Text("selected-slots")
	t.appendSlots(r)
	if t.slots != nil {
		r.Field("all-commands-selected-slots-us", t.selected.took.Microseconds())
	}
	r.Field("all-commands-all-slots-us", t.all.took.Microseconds())
	if t.slots != nil {
		r.Field("net-bytes-all-commands-selected-slots", t.selected.size)
	}
	r.Field("net-bytes-all-commands-all-slots", t.all.size)
	r.Field("collection-start-time-unix-ms", t.begun.UnixMilli())
	r.Field("collection-duration-ms", took.Milliseconds())
	if t.times {
		r.Field("total-cpu-time-user-ms", (t.user[1] - t.user[0]).Milliseconds())
		r.Field("total-cpu-time-sys-ms", (t.system[1] - t.system[0]).Milliseconds())
		r.Text("by-cpu-time-us")
		t.appendTop(r, &t.byTime)
	}
	if t.sizes {
		r.Field("total-net-bytes", int64(t.bySize.Total()))
		r.Text("by-net-bytes")
		t.appendTop(r, &t.bySize)
	}
	return nil
}

func (t *traffic) appendTop(r *wire.Reply, counted *reqlog.Sketch) {
	top := counted.Top(t.count)
	r.Array(2 * len(top))
	for _, x := range top {
		r.Bulk(x.Key)
		r.Integer(int64(x.Count))
	}
}

// appendSlots appends the slots whose keys are counted. Neighbours are one range.
func (t *traffic) appendSlots(r *wire.Reply) {
	ranges := [][]uint16{{0, topology.Slots - 1}}
	if t.slots != nil {
		ranges = nil
	}
	for _, slot := range t.slots {
		last := len(ranges) - 1
		if last >= 0 && ranges[last][len(ranges[last])-1]+1 == slot {
			ranges[last] = []uint16{ranges[last][0], slot}
		} else {
			ranges = append(ranges, []uint16{slot})
		}
	}
	r.Array(len(ranges))
	for _, bounds := range ranges {
		r.Array(len(bounds))
		for _, slot := range bounds {
			r.Integer(int64(slot))
		}
	}
}
