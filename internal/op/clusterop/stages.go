package clusterop

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
)

// Stages say where the time of a write went. The Detail of its result has them, if the write took long. All are in µs.
type Stages struct {
	Queue int64 // until the leader put it into an entry
	Log   int64 // until the entry was on the disks of a majority
	Apply int64 // until the state machine had applied it
}

// stagesMark is in front of encoded stages. No document begins with it. Under full load each write has stages, so they must
// cost next to nothing.
const stagesMark = 0xc1

// Encode returns the stages as the Detail of a result.
func (s Stages) Encode() []byte {
	b := make([]byte, 1, 1+3*binary.MaxVarintLen64)
	b[0] = stagesMark
	for _, part := range [...]int64{s.Queue, s.Log, s.Apply} {
		b = binary.AppendVarint(b, part)
	}
	return b
}

// Total returns the time of all stages.
func (s Stages) Total() int64 { return s.Queue + s.Log + s.Apply }

// StagesOf returns where the time of a write went, from its result. It is zero for other results.
func StagesOf(res *op.Result) (s Stages) {
	if len(res.Detail) == 0 || res.Detail[0] != stagesMark {
		return Stages{} // the Detail is something else
	}
	b := res.Detail[1:]
	for _, part := range [...]*int64{&s.Queue, &s.Log, &s.Apply} {
		value, n := binary.Varint(b)
		if n <= 0 {
			return Stages{}
		}
		*part, b = value, b[n:]
	}
	return s
}
