package migrate

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
)

// Replaying commands is slow, and needs held deadlines. But most keys of an append-only file are only in its dump, or are overwritten
// and deleted as a whole. No command depends on their values or their expiry. So they go through the loader, with their real deadlines.

// replayedKeys knows which keys need the replay. It has the same answers for the same files, so a replay can be resumed.
type replayedKeys struct {
	all   bool
	named keyFilter
}

func (r *replayedKeys) any() bool { return r.all || !r.named.isEmpty() }

func (r *replayedKeys) add(c command) {
	r.all = r.all || usesUnnamedKeys(c.name())
	if !r.all {
		r.named.add(c.args[1:])
	}
}

func usesUnnamedKeys(name string) bool {
	for _, prefix := range []string{"FLUSH", "EVAL", "FCALL", "SORT"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

func (r *replayedKeys) has(key []byte) bool { return r.all || r.named.has(key) }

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
		p.Deadline = deadlineOf(strings.ToUpper(string(c.args[3])), c.args[4], helddeadline.From, now)
	default:
		return p, false
	}
	p.Key = c.args[1]
	return p, p.Deadline >= 0 && transfer.Check(transfer.Key{Part: &p}, limits) == nil
}

// deadlineOf returns -1 unless the arguments are an option of SET and a number from 1 to most.
func deadlineOf(option string, number []byte, most, now int64) int64 {
	if !slices.Contains([]string{"EX", "PX", "EXAT", "PXAT"}, option) {
		return -1
	}
	n, err := strconv.ParseInt(string(number), 10, 64)
	if err != nil || n <= 0 || n > most {
		return -1
	}
	if option[0] == 'E' {
		n *= 1000
	}
	if !strings.HasSuffix(option, "AT") {
		n += now
	}
	return n
}
