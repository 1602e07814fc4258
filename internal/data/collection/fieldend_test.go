package collection

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// modelField is a field of a plain map. The deadline 0 means that it has none.
type modelField struct {
	value    string
	deadline int64
}

// TestFieldsEndAsInTheModel does commands on a hash whose fields end, and compares each answer with that of a plain map.
func TestFieldsEndAsInTheModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		pages := memory{}
		hash, now := tree.New(pages), int64(1000)
		model := map[string]modelField{}
		do := func(name string, args ...string) Answer {
			encoded := make([][]byte, len(args))
			for i, arg := range args {
				encoded[i] = []byte(arg)
			}
			verb := Find([]byte(name))
			at := hash
			if !verb.Writes() { // what a read does to the tree does not stay
				at = tree.Open(hash.AppendTo(nil), maps.Clone(pages))
			}
			a, _ := verb.Do(&Call{Tree: at, Now: now, Seed: uint64(now), DensePages: now%2 == 0}, encoded)
			if a.Err != nil {
				t.Fatalf("%s %q: %v", name, args, a.Err)
			}
			return a
		}
		ended := func() int { return (&Call{Tree: hash, Now: now}).hash().ended() }
		want := func(what string, got, want any) {
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("%s at %d: %v, want %v", what, now, got, want)
			}
		}
		field := rapid.Custom(func(t *rapid.T) string { return fmt.Sprintf("%060d", rapid.IntRange(0, 90).Draw(t, "n")) })
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				var args []string
				added := 0
				for range rapid.IntRange(1, 9).Draw(t, "fields") {
					name, value := field.Draw(t, "field"), strconv.Itoa(rapid.IntRange(0, 9).Draw(t, "value"))
					if _, found := model[name]; !found {
						added++
					}
					model[name] = modelField{value: value}
					args = append(args, name, value)
				}
				before := ended()
				want("hset", do("hset", args...).Number, added)
				if ended() > max(before-64, 0) {
					t.Fatalf("%d fields that have ended were there, and %d still are", before, ended())
				}
			},
			"add": func(t *rapid.T) {
				name := field.Draw(t, "field")
				f := model[name]
				n, _ := strconv.Atoi(f.value) // 0 if there is none
				f.value = strconv.Itoa(n + 1)
				model[name] = f
				want("hincrby", do("hincrby", name, "1").Number, n+1)
			},
			"set new": func(t *rapid.T) {
				name := field.Draw(t, "field")
				_, found := model[name]
				want("hsetnx", do("hsetnx", name, "7").Number == 0, found)
				if !found {
					model[name] = modelField{value: "7"}
				}
			},
			"delete": func(t *rapid.T) {
				name := field.Draw(t, "field")
				_, found := model[name]
				want("hdel", do("hdel", name).Number == 1, found)
				delete(model, name)
			},
			"expire": func(t *rapid.T) {
				names := rapid.SliceOfNDistinct(field, 1, 9, rapid.ID).Draw(t, "fields")
				ttl, condition := rapid.Int64Range(0, 300).Draw(t, "ttl"), rapid.SampledFrom([]string{"", "nx", "xx", "gt", "lt"}).Draw(t, "condition")
				args := []string{strconv.FormatInt(ttl, 10)}
				if condition != "" {
					args = append(args, condition)
				}
				var all []string
				for _, name := range names {
					f, found := model[name]
					deadline := now + ttl
					switch {
					case !found:
						all = append(all, "-2")
					case condition == "nx" && f.deadline != 0, condition == "xx" && f.deadline == 0,
						condition == "gt" && (f.deadline == 0 || deadline <= f.deadline), condition == "lt" && f.deadline != 0 && deadline >= f.deadline:
						all = append(all, "0")
					case ttl == 0:
						all = append(all, "2")
						delete(model, name)
					default:
						all = append(all, "1")
						f.deadline = deadline
						model[name] = f
					}
				}
				a := do("hpexpire", slices.Concat(args, []string{"fields", strconv.Itoa(len(names))}, names)...)
				want("hpexpire "+condition, texts(a.List), all)
			},
			"persist": func(t *rapid.T) {
				name := field.Draw(t, "field")
				f, found := model[name]
				n := -2
				if found {
					n = -1
				}
				if f.deadline != 0 {
					n, f.deadline = 1, 0
					model[name] = f
				}
				want("hpersist", texts(do("hpersist", "fields", "1", name).List), []int{n})
			},
			"time": func(t *rapid.T) {
				now += rapid.Int64Range(0, 200).Draw(t, "ms")
				maps.DeleteFunc(model, func(_ string, f modelField) bool { return f.deadline != 0 && f.deadline <= now })
			},
			"": func(t *rapid.T) {
				names := slices.Sorted(maps.Keys(model))
				want("hlen", do("hlen").Number, len(names))
				got := texts(do("hkeys").List)
				slices.Sort(got)
				want("hkeys", got, names)
				got = texts(do("hrandfield", "1000").List)
				slices.Sort(got)
				want("hrandfield", got, names)
				got = nil
				for i, text := range texts(do("hscan", "0", "1000").List) {
					if i%2 == 0 {
						got = append(got, text)
					}
				}
				slices.Sort(got)
				want("hscan", got, names)
				last := int64(0)
				for _, name := range names {
					f := model[name]
					if f.deadline == 0 {
						last = -1
					} else if last >= 0 {
						last = max(last, f.deadline)
					}
				}
				if len(names) > 0 {
					want("the end of the hash", (&Call{Tree: hash}).LastEnd(), max(last, 0))
				}
				name := field.Draw(t, "field")
				f, found := model[name]
				a := do("hget", name)
				want("hget", fmt.Sprint(a.Found, string(a.Value)), fmt.Sprint(found, f.value))
				left := int64(-2)
				if found {
					left = -1
				}
				if f.deadline != 0 {
					left = f.deadline - now
				}
				want("hpttl", texts(do("hpttl", "fields", "1", name).List), []int64{left})
			},
		})
	})
}

func texts(list [][]byte) (all []string) {
	for _, b := range list {
		all = append(all, string(b))
	}
	return all
}

// TestAFieldThatHasEndedBeginsAnew, also if there are so many that its old value is still in the tree.
func TestAFieldThatHasEndedBeginsAnew(t *testing.T) {
	t.Parallel()
	hash, now := tree.New(memory{}), int64(1000)
	do := func(name string, args ...[]byte) Answer {
		a, _ := Find([]byte(name)).Do(&Call{Tree: hash, Now: now}, args)
		return a
	}
	var fields, pairs [][]byte
	for i := range 200 {
		fields = append(fields, fmt.Append(nil, "field", 1000+i))
		pairs = append(pairs, fields[i], []byte("5"))
	}
	do("hset", pairs...)
	do("hpexpire", slices.Concat([][]byte{[]byte("1"), []byte("fields"), []byte("200")}, fields)...)
	now += 5
	for _, name := range []string{"hincrby", "hincrbyfloat"} {
		last := fields[len(fields)-1]
		fields = fields[:len(fields)-1]
		do(name, last, []byte("1"))
		if a := do("hget", last); string(a.Value) != "1" {
			t.Errorf("%s: %q, want 1", name, a.Value)
		}
	}
	if n := do("hlen").Number; n != 2 {
		t.Errorf("%d fields, want 2", n)
	}
}

// TestRandomFieldsSkipThoseThatEnded: a seed must always choose the same fields, since a transaction in the log can have the command.
func TestRandomFieldsSkipThoseThatEnded(t *testing.T) {
	t.Parallel()
	const fields = 200
	hash := tree.New(memory{})
	do := func(now int64, name string, args ...string) [][]byte {
		encoded := make([][]byte, len(args))
		for i, arg := range args {
			encoded[i] = []byte(arg)
		}
		a, _ := Find([]byte(name)).Do(&Call{Tree: hash, Now: now, Seed: uint64(now)}, encoded)
		if a.Err != nil {
			t.Fatalf("%s %q: %v", name, args, a.Err)
		}
		return a.List
	}
	for i := range fields {
		do(0, "hset", strconv.Itoa(i), "value")
		if i > 0 {
			do(0, "hpexpireat", strconv.Itoa(i), "fields", "1", strconv.Itoa(i))
		}
	}
	for now := range int64(fields) {
		living := do(now, "hkeys")
		var want [][]byte
		for _, i := range choose(uint64(now), -50, len(living)) {
			want = append(want, living[i])
		}
		if got := do(now, "hrandfield", "-50"); !slices.EqualFunc(got, want, slices.Equal) {
			t.Fatalf("at %d: %s, want %s", now, got, want)
		}
	}
}
