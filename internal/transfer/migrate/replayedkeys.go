package migrate

import (
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/internal/transfer"
	"github.com/ringraft/ringraft/internal/transfer/rdb"
	"github.com/ringraft/ringraft/op"
)

// Replaying commands is slow, and needs held deadlines. But most keys of an append-only file are only in its dump, or are overwritten
// and deleted as a whole. No command depends on their values or their expiry. So they go through the loader, with their real deadlines.

// filterBits is the size of the Bloom filter. A false positive only costs time.
const filterBits = 1 << 27

// replayedKeys knows which keys need the replay. It has the same answers for the same files, so a replay can be resumed.
type replayedKeys struct {
	all    bool
	filter []uint64 // nil: none
}

func (r *replayedKeys) any() bool { return r.all || r.filter != nil }

// add takes each argument of a command for a key, in whichever database.
func (r *replayedKeys) add(c command) {
	name := c.name()
	for _, prefix := range []string{"FLUSH", "EVAL", "FCALL", "SORT"} { // they reach keys that they do not name
		r.all = r.all || strings.HasPrefix(name, prefix)
	}
	if r.all {
		return
	}
	if r.filter == nil {
		r.filter = make([]uint64, filterBits/64)
	}
	for _, arg := range c.args[1:] {
		r.addKey(arg)
		if db, key := database.Split(arg); db != 0 { // in database 0, it means a key of another one
			r.addKey(key)
		}
	}
}

func (r *replayedKeys) addKey(key []byte) {
	for _, bit := range bitsOf(key) {
		r.filter[bit/64] |= 1 << (bit % 64)
	}
}

func (r *replayedKeys) has(key []byte) bool {
	if r.all || r.filter == nil {
		return r.all
	}
	for _, bit := range bitsOf(key) {
		if r.filter[bit/64]&(1<<(bit%64)) == 0 {
			return false
		}
	}
	return true
}

func bitsOf(key []byte) [2]uint64 {
	sum := xxhash.Sum64(key)
	return [2]uint64{sum % filterBits, sum >> 32 % filterBits}
}

func (r *replayedKeys) hasPart(p *rdb.Part) bool {
	if p.Type == rdb.Library { // FUNCTION commands may follow
		return r.any()
	}
	return r.has(p.Key)
}

// overwrite returns the key that a plain SET leaves. For DEL, its deadline has passed. It returns false for other commands, and for
// those that the cluster would refuse.
func (c command) overwrite(now int64, limits op.Limits) (rdb.Part, bool) {
	p := rdb.Part{DB: c.db, Type: rdb.String}
	switch name := c.args[0]; {
	case len(c.args) == 2 && (string(name) == "DEL" || string(name) == "UNLINK"):
		p.Deadline = 1
	case len(c.args) == 3 && string(name) == "SET":
		p.Value = c.args[2]
	case len(c.args) == 5 && string(name) == "SET":
		p.Value = c.args[2]
		p.Deadline = deadlineOf(c.args[3], c.args[4], now)
	default:
		return p, false
	}
	p.Key = c.args[1]
	return p, p.Deadline >= 0 && transfer.Check(transfer.Key{Part: &p}, limits) == nil
}

// deadlineOf returns -1 unless the arguments are an option of SET with a valid time.
func deadlineOf(option, number []byte, now int64) int64 {
	n, err := strconv.ParseInt(string(number), 10, 64)
	if err != nil || n <= 0 || n > heldFrom-year {
		return -1
	}
	switch strings.ToUpper(string(option)) {
	case "PXAT":
		return n
	case "EXAT":
		return n * 1000
	case "PX":
		return now + n
	case "EX":
		return now + n*1000
	}
	return -1
}
