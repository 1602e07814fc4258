package resp

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/onenode"
)

// endless gives the same bytes again and again.
type endless struct {
	b  []byte
	at int
}

func (e *endless) Read(p []byte) (int, error) {
	n := copy(p, e.b[e.at:])
	e.at = (e.at + n) % len(e.b)
	return n, nil
}

func BenchmarkRequestReader(b *testing.B) {
	for name, sent := range map[string]string{
		"get": bulks("GET", "key:000000000042"),
		"set": bulks("SET", "key:000000000042", strings.Repeat("x", 128)),
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			r := newTestReader(&endless{b: bytes.Repeat([]byte(sent), 1000)})
			for b.Loop() {
				if _, err := r.Next(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkGet is 16 commands in one pipeline, over loopback, from a node that answers at
// once, one by one or all together.
func BenchmarkGet(b *testing.B) {
	for name, node := range map[string]Node{"served": &standIn{value: make([]byte, 128)}, "looked-up": newLookNode()} {
		b.Run(name, func(b *testing.B) {
			ask := asking(b, node)
			b.ReportAllocs()
			for b.Loop() {
				if err := ask(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkPipeline is a pipeline of 1,000 commands on one key, to a cluster of one node in memory.
func BenchmarkPipeline(b *testing.B) {
	for name, pipeline := range map[string]struct{ commands, answers string }{
		"counter": {strings.Repeat(bulks("INCRBY", "n", "0"), 1000), strings.Repeat(":0\r\n", 1000)},
		"pairs":   {strings.Repeat(bulks("SET", "k", "v")+bulks("GET", "k"), 500), strings.Repeat("+OK\r\n$1\r\nv\r\n", 500)},
	} {
		b.Run(name, func(b *testing.B) {
			node := onenode.New(b)
			node.Start(within(b, node).DoPart)
			exchange := exchanging(b, node, pipeline.commands, len(pipeline.answers))
			b.ReportAllocs()
			for b.Loop() {
				if err := exchange(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
