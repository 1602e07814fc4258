package view_test

import (
	"bytes"
	"fmt"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// An inline collection stores a number in binary, and a read makes its text in the workspace. With the build tag poison, the second read
// shows whether that text outlives the workspace. Without it, another reader must come at the right moment.
func TestConcurrentReadsKeepTheirOwnNumbers(t *testing.T) {
	t.Parallel()
	reads := 20_000
	if reuse.Poisoning {
		reads = 2
	}
	f := raftfsm.New(raftfsm.Config{Settings: op.GroupSettings{Corrected: true, LikeRedis: true, DensePages: true, Compact: true}})
	element := func(key []byte, command string) op.Element {
		words := bytes.Fields([]byte(command))
		return op.Element{Key: key, Name: words[0], Args: words[1:]}
	}
	var readers sync.WaitGroup
	for i, test := range []struct{ write, read string }{
		{"hset field %s", "hget field"},
		{"hset %s value", "hrandfield"},
		{"rpush %s", "lindex 0"},
		{"sadd %s", "srandmember"},
		{"zadd 0 %s", "zrandmember"},
	} {
		number := fmt.Append(nil, 1234567*(i+1))
		Do(t, f, 1, element(number, fmt.Sprintf(test.write, number)))
		read := op.Elements(element(number, test.read))
		readers.Go(func() {
			for range reads {
				res, _ := f.Reads().ReadInto(nil, read, 1, nil)
				if !bytes.Equal(res.Value, number) {
					t.Errorf("%s: got %q, want %s", test.read, res.Value, number)
					return
				}
			}
		})
	}
	readers.Wait()
}

func TestPoisonOverwritesWhatOutlivesAView(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 0, Set("a", "value"))
	var kept op.Record
	f.Reads().View([]byte("a"), 0, nil, func(v op.GroupView) { kept, _ = v.Lookup([]byte("a")) })
	if overwritten := string(kept.Value) != "value"; overwritten != reuse.Poisoning {
		t.Errorf("after the view, its value is %q; the build tag poison is %v", kept.Value, reuse.Poisoning)
	}
}
