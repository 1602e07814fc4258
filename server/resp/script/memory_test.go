package script

import (
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// TestOnlyLiveMemoryCounts: each script allocates several times its limit, but keeps little.
func TestOnlyLiveMemoryCounts(t *testing.T) {
	t.Parallel()
	p := NewPool()
	p.memory = 1 << 20
	for _, text := range []string{
		`for i = 1, 4e4 do local p = {id = i, v = 1} end`,
		`for i = 1, 4e4 do local t = {} t.cycle = function() return t end end`,
		`local s = "" for i = 1, 1000 do s = s .. string.rep("x", 40) end`,
		`for i = 1, 2e4 do redis.call("x", i) end`,
		`for i = 1, 2e4 do cjson.decode(cjson.encode({i, "text"})) end`,
		`local s = string.rep("x", 1e5) for i = 1, 100 do pcall(error, s) end`,
		`pcall(function() for i = 1, 4e4 do local p = {i} end end)`,
		`string.gsub(string.rep("x", 1e5), ".", function(c) return c .. c end)`,
		`string.gsub(string.rep("x", 1e5), "(.)", "%1")`,
		`local queue = {} for i = 1, 5e4 do queue[i] = {i} queue[i - 100] = nil end`,
		`local s, t = string.rep("x", 5e5), {} for i = 1, 100 do t[i] = s end collectgarbage()`,
		`local kept = string.rep("x", 1e6) for i = 1, 4e4 do local p = {i} end`,
		`local t = {string.rep("x", 5e5)} assert(gcinfo() > 480) t = nil collectgarbage() assert(collectgarbage("count") < 50)`,
	} {
		if answer, err := run(t, p, text, Invocation{}); answer != nil || err != nil {
			t.Errorf("%s: %v, %v", text, answer, err)
		}
	}
}

// A run gets the objects of the previous one. It must find them empty, and must not change earlier answers.
func TestRecycledObjectsCarryNothingOver(t *testing.T) {
	t.Parallel()
	const text = `local t, list = {}, {nil, nil, 3}
		assert(next(t) == nil and getmetatable(t) == nil and list[1] == nil)
		t[ARGV[1]] = function() return ARGV[1], list end
		list[1] = setmetatable(t, {})
		if ARGV[1] == "census" then collectgarbage() end
		return (t.first or t.second or t.census or t.last)()`
	p := NewPool()
	var got []Value
	want := []Value{"first", "second", "census", "last", "first"}
	for _, arg := range want {
		answer, err := run(t, p, text, Invocation{Args: [][]byte{[]byte(arg.(string))}})
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, answer)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the answers are %v; want %v", got, want)
	}
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// TestCountedMemoryIsRealMemory: wherever a script keeps its values, Go's heap stays near the limit. It does not run beside other tests.
func TestCountedMemoryIsRealMemory(t *testing.T) {
	const limit = 2 << 20
	for _, body := range []string{
		`t[i] = i`, `t["k" .. i] = i`, `t = {t}`, `t = setmetatable({}, t)`, `t = {[t] = true}`,
		`local old = t t = function() return old end`,
		`t[i] = big():sub(1, 2000)`, `t[i] = big():gmatch("x")`, `t[i] = cjson.new()`, `t[i] = cjson.new().encode_sparse_array`,
		`t[i] = cjson.decode('["' .. big():sub(1, 2000) .. '","' .. big() .. '"]')[1]`,
		`local key = big() t[i] = {[key] = 1} t[i][key] = nil`,
		`local function f(...) f(big()) end f()`,
		`local function f() big():gsub(".+", function(s) s = nil f() end) end f()`,
		`t[i] = redis.call("x", i)`,
		`if i < 20 then local dead = {big():rep(30)} else t[i] = i end`,
	} {
		p := NewPool()
		before := liveHeap()
		var reserved, measuredAt, peak int64
		p.Share(maxTogether, func(n int64) {
			reserved += n
			if reserved > measuredAt+limit/5 {
				measuredAt = reserved
				peak = max(peak, liveHeap()-before)
			}
		})
		p.memory = limit
		text := `local function big() return string.rep("x", 2e4) end local t = {} for i = 1, 1e9 do ` + body + ` end`
		answer, err := run(t, p, text, Invocation{})
		if !errors.Is(err, errMemory) || peak > limit*3/2 {
			t.Errorf("%s: %v, %v, with a heap of %d KiB; want ErrMemory near %d KiB", body, answer, err, peak>>10, limit>>10)
		}
	}
}

// TestLongScriptsCompile covers the shapes that generated code has.
func TestLongScriptsCompile(t *testing.T) {
	t.Parallel()
	p := NewPool()
	for _, c := range []struct{ head, repeated, tail string }{
		{"local n = 0 ", "n = n - -1          ", "return n"},
		{"return #{", "'item' .. 1,        ", "}"},
		{"local n = 0 local function no() n = n + 1 end if false then ", "elseif no() then    ", "end return n"},
	} {
		count := (MaxSource - len(c.head) - len(c.tail)) / len(c.repeated)
		answer, err := run(t, p, c.head+strings.Repeat(c.repeated, count)+c.tail, Invocation{})
		if answer != int64(count) || err != nil {
			t.Errorf("%d times %q: %v, %v", count, c.repeated, answer, err)
		}
	}
}
