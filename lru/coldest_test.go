package lru

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
)

// byNumber has a partition for each value of a key's first two bytes. It counts how often a partition is ranked.
type byNumber struct{ partitions, ranked, revision int }

func (b *byNumber) Partitions() int  { return b.partitions }
func (b *byNumber) Revision() uint64 { return uint64(b.revision) }

func (b *byNumber) policyOf(i int) Policy {
	if i%3 == 0 {
		return TTL
	}
	return Policy((i + b.revision) % 2)
}

func (*byNumber) SeparatesVolatile(int) bool { return false }

func (b *byNumber) Policy(i int) Policy {
	b.ranked++
	return b.policyOf(i)
}

func (b *byNumber) Classify(key []byte, _ uint8, _, _ bool) (int, bool) {
	return int(binary.BigEndian.Uint16(key)), true
}

func (b *byNumber) coldest(c *Cache, began uint64) (partition int) {
	least := uint64(MaxStamp)
	for i := range b.partitions {
		if r, ok := c.VictimOf(i, b.policyOf(i), began); ok && r.Stamp < least {
			partition = i
			least = r.Stamp
		}
	}
	return partition
}

func TestAnEvictionRanksOnlyThePartitionsThatHaveChanged(t *testing.T) {
	const writes = 4000
	for _, partitions := range []int{3, 7, 1025} {
		random := rand.New(rand.NewPCG(1, 2))
		by := &byNumber{partitions: partitions}
		c := New()
		c.Reclassify(by)
		for i := range writes {
			by.revision = i / 1000
			began := c.Stamp()
			key := binary.BigEndian.AppendUint16(nil, uint16(random.IntN(partitions)))
			c.Put(0, append(key, byte(i)), Item{Deadline: 1 + random.Int64N(100), Used: i%2 == 0, Sticky: i%7 == 0})
			got := c.Coldest(began)
			if want := by.coldest(c, began); got != want {
				t.Fatalf("%d partitions, write %d: the coldest is %d, want %d", partitions, i, got, want)
			}
			if c.Len() > 2*partitions {
				victim, _ := c.VictimOf(got, by.policyOf(got), began)
				c.Remove(0, victim.Key)
			}
		}
		if by.ranked > 5*writes {
			t.Errorf("%d writes have ranked %d partitions %d times", writes, partitions, by.ranked)
		}
	}
}
