package integration

import (
	"bytes"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/ringraft/ringraft/transport/peer"
)

// tables has the number of elements in all maps of some nodes, and in their slices of pointers, by the field that holds them.
// It also has the number of goroutines. So a leak is noticed wherever it is.
type tables struct {
	size map[string]int
	seen map[place]bool
}

// place is a value in memory.
type place struct {
	at   unsafe.Pointer
	kind reflect.Type
}

// tables counts once the nodes have come to rest. Then nobody else uses them.
func (c *simCluster) tables() tables {
	c.t.Helper()
	time.Sleep(time.Minute)
	synctest.Wait()
	t := tables{map[string]int{}, map[place]bool{}}
	for _, s := range c.nodes {
		for _, part := range []any{s.node, s.net, s.caller} {
			t.count(reflect.ValueOf(part), "")
		}
	}
	t.size["goroutines"] = goroutinesHere()
	for range 2 { // periodic work may have been waiting for another node
		time.Sleep(370 * time.Millisecond)
		synctest.Wait()
		t.size["goroutines"] = min(t.size["goroutines"], goroutinesHere())
	}
	return t
}

// goroutinesHere counts the goroutines of this simulation. Others may run beside it.
func goroutinesHere() int {
	own, all := make([]byte, 256), make([]byte, 64<<20)
	own, all = own[:runtime.Stack(own, false)], all[:runtime.Stack(all, true)]
	_, bubble, _ := bytes.Cut(own[:bytes.IndexByte(own, '\n')], []byte("synctest bubble "))
	return bytes.Count(all, append([]byte("synctest bubble "), bubble...))
}

func (t tables) count(v reflect.Value, field string) {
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
func (t tables) countFields(v reflect.Value) {
	name, product := strings.CutPrefix(v.Type().PkgPath()+"."+v.Type().Name(), "github.com/ringraft/ringraft/")
	switch {
	case strings.HasPrefix(name, "sync/atomic.Pointer[") && v.CanAddr():
		t.count(reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).MethodByName("Load").Call(nil)[0], name)
	case product && v.Type() != reflect.TypeFor[peer.Fabric](): // all nodes share it
		for i := range v.NumField() {
			t.count(v.Field(i), name+"."+v.Type().Field(i).Name)
		}
	}
}

// checkLeaks reports the tables that have grown by at least one element each time.
func (t tables) checkLeaks(test *testing.T, since tables, times int) {
	test.Helper()
	for field, n := range t.size {
		if n-since.size[field] >= times {
			test.Errorf("%s has grown from %d to %d", field, since.size[field], n)
		}
	}
}
