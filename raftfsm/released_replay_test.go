package raftfsm_test

import (
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/raftfsm"
)

// The flag -record compiles this file with the code of a release. So it may use only names that all releases have.

// history is the log of a group.
type history struct {
	Name    string
	Entries [][]byte
	Reads   [][]byte // if there are any, one encoded read follows each entry
}

// replay applies a history to an empty state machine. It returns a line for every 200 entries, and one for the end. The checksums cover
// all entries so far, including the texts of errors.
func replay(h history) string {
	var report strings.Builder
	f := raftfsm.New(raftfsm.Config{})
	results, digests := crc32.NewIEEE(), crc32.NewIEEE()
	refused := 0
	for i, entry := range h.Entries {
		index := i + 1
		answer := f.Apply(&raft.Log{Index: uint64(index), Type: raft.LogCommand, Data: entry})
		if err, halted := answer.(error); halted {
			panic(fmt.Sprint(h.Name, ": ", err))
		}
		for _, res := range answer.([]op.Result) {
			results.Write(res.AppendTo(nil))
			if res.Err != nil && res.Err.Kind == op.KindOutOfMemory {
				refused++
			}
		}
		if h.Reads != nil {
			results.Write(read(f, h.Reads[i]))
		}
		fmt.Fprintln(digests, f.Mark().Digest)
		if index%200 == 0 || index == len(h.Entries) {
			fmt.Fprintf(&report, "%s, entry %d: %d bytes, %d evicted, %d OOM, results %08x, digests %08x\n",
				h.Name, index, f.Stats().Bytes, f.Stats().Evicted, refused, results.Sum32(), digests.Sum32())
		}
	}
	return report.String()
}

func read(f *raftfsm.FSM, encoded []byte) (result []byte) {
	o, err := opcodec.Decode(encoded)
	if err != nil {
		panic(err)
	}
	res, _ := f.Reads().ReadInto(nil, o.(op.Read), 0, nil)
	return res.AppendTo(nil)
}
