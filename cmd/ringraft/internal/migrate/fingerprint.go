package migrate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// deadlineSlack is by how many ms two deadlines may differ. A cluster counts a time to live from its commit.
const deadlineSlack = 5000

// fingerprint stands for the value of a key. That of a missing key is zero.
type fingerprint struct {
	kind     rdb.Type
	length   int    // bytes of a string, or elements
	content  uint64 // the sum of the elements' hashes
	groups   uint64 // the same for a stream's last id, groups and pending entries
	fields   uint64 // and for the deadlines of fields
	deadline int64
	lastEnd  int64 // when all fields have expired
}

func hashOf(number uint64, texts ...[]byte) uint64 {
	for _, text := range texts {
		var pair [16]byte
		binary.LittleEndian.PutUint64(pair[:], number)
		binary.LittleEndian.PutUint64(pair[8:], xxhash.Sum64(text))
		number = xxhash.Sum64(pair[:])
	}
	return number
}

// hashOfString covers only the registers of a HyperLogLog. Its cached count and its encoding depend on the server.
func hashOfString(text []byte) uint64 {
	if bytes.HasPrefix(text, []byte("HYLL")) {
		var sketch collection.Sketch
		if err := sketch.Merge(text); err == nil {
			return hashOf(0, sketch.Registers())
		}
	}
	return xxhash.Sum64(text)
}

// fingerprintOf leaves out what has expired at now. held says whether deadlines may be held.
func fingerprintOf(v value, held bool, now int64) (f fingerprint, err error) {
	actual := func(deadline int64) int64 {
		if held && helddeadline.Is(deadline) {
			return deadline - helddeadline.Shift
		}
		return min(deadline, helddeadline.From) // centuries ahead, Ringraft is not exact
	}
	err = v(func(p *rdb.Part) error {
		f.kind, f.deadline = p.Type, actual(p.Deadline)
		if p.Type == rdb.String {
			f.length, f.content = len(p.Value), hashOfString(p.Value)
		}
		for _, e := range p.Elements {
			if e.Deadline = actual(e.Deadline); e.Deadline == 0 || e.Deadline > now {
				f.addElement(e)
			}
		}
		f.addStream(p)
		return nil
	})
	if f.kind == rdb.Hash && f.lastEnd != math.MaxInt64 {
		f.deadline = min(cmp.Or(f.deadline, f.lastEnd), f.lastEnd)
	}
	if f.deadline != 0 && f.deadline <= now || f.kind == rdb.Hash && f.length == 0 {
		f = fingerprint{}
	}
	return f, err
}

func (f *fingerprint) addElement(e rdb.Element) {
	number := uint64(0)
	if f.length++; f.kind == rdb.List {
		number = uint64(f.length)
	} else if e.Score != 0 { // -0 is 0
		number = math.Float64bits(e.Score)
	}
	f.content += hashOf(number, e.Name, e.Value)
	if f.lastEnd = max(f.lastEnd, cmp.Or(e.Deadline, math.MaxInt64)); e.Deadline != 0 {
		f.fields += hashOf(uint64(e.Deadline), e.Name)
	}
}

func (f *fingerprint) addStream(p *rdb.Part) {
	idOf := func(id rdb.ID) uint64 { return hashOf(id.Ms, nil) + id.Seq }
	for _, e := range p.Entries {
		f.length++
		f.content += hashOf(idOf(e.ID), e.Fields...)
	}
	if p.State == nil {
		return
	}
	f.groups = idOf(p.State.Last)
	for _, g := range p.State.Groups {
		f.groups += hashOf(idOf(g.Last), g.Name)
		for _, c := range g.Consumers {
			for _, e := range c.Pending {
				f.groups += hashOf(idOf(e.ID), g.Name, c.Name)
			}
		}
	}
}

// differs says how the fingerprint of a key in Redis differs from that in Ringraft, or returns "".
func (f fingerprint) differs(ours fingerprint) string {
	switch {
	case f.kind != "" && ours.kind == "":
		return "only in Redis"
	case f.kind == "" && ours.kind != "":
		return "only in Ringraft"
	case f.kind != ours.kind:
		return fmt.Sprintf("a %s in Redis, a %s in Ringraft", f.kind, ours.kind)
	case f.content != ours.content:
		return fmt.Sprintf("the %s differs: its length is %d in Redis, %d in Ringraft", f.kind, f.length, ours.length)
	case f.groups != ours.groups:
		return "the last id, the consumer groups or their pending entries differ"
	case f.fields != ours.fields:
		return "the deadlines of fields differ"
	case max(f.deadline-ours.deadline, ours.deadline-f.deadline) > deadlineSlack:
		return fmt.Sprintf("it expires %s in Redis, %s in Ringraft", when(f.deadline), when(ours.deadline))
	}
	return ""
}

func when(deadline int64) string {
	if deadline == 0 {
		return "never"
	}
	return "at " + time.UnixMilli(deadline).UTC().Format(time.RFC3339)
}
