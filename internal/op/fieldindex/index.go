package fieldindex

const (
	// recentBytes bounds the memory of the recent keys. Each takes keyCost besides its bytes.
	recentBytes = 256 << 10
	keyCost     = 32
)

// Index is that of one replica. The lock of the replica's state guards it.
type Index struct {
	hashes int
	inSlot []int32

	recent []string // the oldest first
	first  uint64   // the position of recent[0] among all additions
	bytes  int      // of recent
}

// New returns an empty index for so many slots.
func New(slots int) *Index { return &Index{inSlot: make([]int32, slots)} }

// Add counts a hash that was written.
func (x *Index) Add(slot uint16, key []byte) {
	x.hashes++
	x.inSlot[slot]++
	x.recent = append(x.recent, string(key))
	x.bytes += keyCost + len(key)
	for x.bytes > recentBytes {
		x.bytes -= keyCost + len(x.recent[0])
		x.recent[0] = ""
		x.recent = x.recent[1:]
		x.first++
	}
}

// Remove uncounts a hash that is overwritten or removed.
func (x *Index) Remove(slot uint16) {
	x.hashes--
	x.inSlot[slot]--
}

// Empty reports whether there is no such hash. x may be nil.
func (x *Index) Empty() bool { return x == nil || x.hashes == 0 }

// InSlot reports whether a slot has such a hash.
func (x *Index) InSlot(slot uint16) bool { return x.inSlot[slot] > 0 }

// Since returns up to limit keys that were added from a position on, and the position behind them. The first position is 0. missed says
// that some are forgotten. The slice is valid until the next Add.
func (x *Index) Since(position uint64, limit int) (keys []string, next uint64, missed bool) {
	from := max(position, x.first)
	keys = x.recent[from-x.first:]
	keys = keys[:min(len(keys), limit)]
	return keys, from + uint64(len(keys)), from != position
}
