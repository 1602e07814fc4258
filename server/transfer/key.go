package transfer

import (
	"bytes"
	"fmt"
	"iter"
	"time"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// Key is a key on its way, or a part of a large one. In a part of a string, From is the position of Value, and gaps between the parts
// are zeros.
type Key struct {
	*rdb.Part
	TTL       time.Duration // instead of the part's deadline; it counts from the write
	MediaType string        // of a string that HTTP has stored, or ""
}

// Name returns the key as the cluster has it, with the prefix of its database.
func (k Key) Name() []byte { return database.Key(k.DB, k.Key) }

// Describe names a key of the cluster in a message.
func Describe(key []byte) string {
	db, name := database.Split(key)
	return fmt.Sprintf("key %.200q in database %d", name, db)
}

// Pieces divides a string, or a part of one, into parts of at most so many bytes. It leaves out the zeros at their ends, so a sparse
// bitmap stays small. The beginning and the end of the whole string always have a piece.
func (k Key) Pieces(size int) iter.Seq[Key] {
	return func(yield func(Key) bool) {
		for start := 0; start == 0 || start < len(k.Value); start += size {
			end := min(start+size, len(k.Value))
			isFirst := start == 0 && k.From == 0
			isLast := end == len(k.Value) && !k.More
			from, to := nonZeroRange(k.Value, start, end)
			if isLast {
				from = max(min(from, end-1), start)
				to = end
			}
			if isFirst && from == to {
				to = start
			}
			if isFirst {
				from = start
			}
			if from == to && !isFirst && !isLast {
				continue
			}
			part := *k.Part
			part.Value = k.Value[from:to]
			part.From = k.From + from
			part.More = !isLast
			if !yield(Key{Part: &part, TTL: k.TTL}) {
				return
			}
		}
	}
}

// nonZeroRange narrows a range of value to the bytes between its zeros. If it has only zeros, the result is empty and lies at the end.
func nonZeroRange(value []byte, start, end int) (from, to int) {
	if isZero(value[start:end]) {
		return end, end
	}
	from = end - len(bytes.TrimLeft(value[start:end], "\x00"))
	return from, from + len(bytes.TrimRight(value[from:end], "\x00"))
}

func isZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }
