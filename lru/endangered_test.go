package lru

import (
	"fmt"
	"math"
	"testing"

	"pgregory.net/rapid"
)

// byFirstByte has a partition with each policy.
type byFirstByte []Policy

func (b byFirstByte) Partitions() int             { return len(b) }
func (b byFirstByte) Policy(partition int) Policy { return b[partition] }
func (byFirstByte) Revision() uint64              { return 0 }
func (byFirstByte) SeparatesVolatile(int) bool    { return false }

func (b byFirstByte) Classify(key []byte, _ uint8, _, _ bool) (int, bool) { return int(key[0]), true }

func TestNoEvictionReachesAReadThatWasNotOffered(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		policies := byFirstByte{LRU, LRU, S3FIFO, LRU}
		c := New()
		c.Reclassify(policies)
		read := map[string]bool{}
		for i := range 200 {
			key := fmt.Append([]byte{rapid.ByteRange(0, 3).Draw(t, "partition")}, i)
			c.Put(0, key, Item{Used: rapid.Bool().Draw(t, "used")})
			if rapid.Bool().Draw(t, "read") {
				var s Search
				s.Begin(c, 0, key)
				s.Item()
				read[string(key)] = s.NoteRead()
			}
		}
		evictions := rapid.IntRange(1, 30).Draw(t, "evictions")
		overQuota := rapid.IntRange(-1, 3).Draw(t, "over quota")
		reach := map[int]Reach{overQuota: {Bytes: math.MaxInt64, Items: evictions}}
		var offered []string
		c.CollectEndangered(reach[-1], func(partition int) Reach { return reach[partition] }, func(key []byte) bool {
			offered = append(offered, string(key))
			return true
		})
		for _, key := range offered {
			if !read[key] {
				t.Fatalf("%q is offered without a read", key)
			}
			delete(read, key)
			c.Use(0, []byte(key), true)
		}
		for range evictions {
			partition := overQuota
			if partition < 0 {
				partition = c.Coldest(c.Stamp())
			}
			victim, _ := c.VictimOf(partition, policies[partition], c.Stamp())
			if read[string(victim.Key)] {
				t.Fatalf("%q is evicted, and its read is lost", victim.Key)
			}
			c.Remove(0, victim.Key)
		}
	})
}
