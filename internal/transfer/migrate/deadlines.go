package migrate

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/transfer/rdb"
)

// Commands are replayed later than they have run. A key that had expired meanwhile would miss the EXPIRE that has kept it alive. So
// deadlines are held: they are moved far into the future, and moved back at the end. The source sends a DEL for each key that expires.

// Deadlines from the year 2020 to 2070 are moved by 230 years, which is within the longest time to live. Earlier ones have passed anyway,
// and later ones are no danger.
const (
	year      = 31_556_952_000 // ms
	holdShift = 230 * year
	heldFrom  = 50*year + holdShift
	heldUntil = 100*year + holdShift
)

func isHeld(deadline int64) bool { return heldFrom-year <= deadline && deadline < heldUntil+year } // a commit moves it by moments

func hold(deadline int64) int64 {
	switch {
	case deadline <= 0:
		return deadline
	case deadline < heldUntil-holdShift:
		return max(deadline+holdShift, heldFrom)
	case isHeld(deadline):
		return heldUntil + 2*year
	}
	return deadline
}

// hold leaves a deadline as it is if the replay must end before it.
func (p *progress) hold(deadline int64) int64 {
	if p.horizon != 0 && deadline > p.horizon && !isHeld(deadline) {
		return deadline
	}
	p.holds = p.holds || deadline > 0
	return hold(deadline)
}

func (p *progress) holdPart(part *rdb.Part) {
	part.Deadline = p.hold(part.Deadline)
	if !part.HasFieldDeadlines() {
		return
	}
	p.Fields = true
	for i := range part.Elements {
		part.Elements[i].Deadline = p.hold(part.Elements[i].Deadline)
	}
}

// holdTime turns the time at args[i] into a held deadline in ms. unit is EX, PX, EXAT or PXAT. It returns false if there is no such time.
func (p *progress) holdTime(c *command, i int, unit string, now int64) bool {
	if i >= len(c.args) || !slices.Contains([]string{"EX", "PX", "EXAT", "PXAT"}, unit) {
		return false
	}
	n, err := strconv.ParseInt(string(c.args[i]), 10, 64)
	if err != nil || n <= 0 || n > heldUntil+year {
		return false
	}
	if unit[0] == 'E' {
		n *= 1000
	}
	if len(unit) == 2 {
		n += now
	}
	c.args[i] = strconv.AppendInt(nil, p.hold(n), 10)
	return true
}

// holdOption is holdTime for options that begin at args[from].
func (p *progress) holdOption(c *command, from int, now int64) bool {
	for i := from; i < len(c.args) && !c.has(i, "fields"); i++ {
		option := strings.ToUpper(string(c.args[i]))
		if p.holdTime(c, i+1, option, now) {
			c.args[i] = []byte("PXAT")
			return true
		}
		if strings.HasPrefix(option, "IF") { // a value follows
			i++
		}
	}
	return false
}

// holdCommand rewrites a command that sets a deadline. It leaves a malformed one for the cluster to refuse.
func (p *progress) holdCommand(c *command, now int64) error {
	if len(c.args) < 3 {
		return nil
	}
	switch name := c.name(); name {
	case "SETEX", "PSETEX":
		c.args = slices.Concat([][]byte{[]byte("SET"), c.args[1]}, c.args[3:], [][]byte{[]byte(unitOf(name)), c.args[2]})
		fallthrough
	case "SET":
		p.holdOption(c, 3, now)
	case "GETEX":
		p.holdOption(c, 2, now)
	case "MSETEX":
		pairs, _ := strconv.ParseUint(string(c.args[1]), 10, 30)
		p.holdOption(c, 2+2*int(pairs), now)
	case "HSETEX", "HGETEX":
		p.Fields = p.holdOption(c, 2, now) || p.Fields
	case "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT":
		if p.holdTime(c, 2, unitOf(name), now) {
			c.args[0] = []byte("PEXPIREAT")
		}
	case "HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT":
		if p.holdTime(c, 2, unitOf(name[1:]), now) {
			c.args[0], p.Fields = []byte("HPEXPIREAT"), true
		}
	case "RESTORE", "RESTORE-ASKING":
		return p.holdRestore(c, now)
	}
	return nil
}

// unitOf returns the option of SET that means the same as the time in a command such as PEXPIREAT.
func unitOf(name string) string {
	unit := "EX"
	if name[0] == 'P' {
		unit = "PX"
	}
	if strings.HasSuffix(name, "AT") {
		unit += "AT"
	}
	return unit
}

func (p *progress) holdRestore(c *command, now int64) error {
	if len(c.args) < 4 {
		return nil
	}
	if slices.ContainsFunc(c.args[4:], func(arg []byte) bool { return bytes.EqualFold(arg, []byte("absttl")) }) {
		now = 0
	}
	if p.holdTime(c, 2, "PX", now) {
		c.args = append(c.args, []byte("ABSTTL"))
	}
	var whole rdb.Part
	err := rdb.ReadPayload(c.args[3], rdb.Part{}, whole.Join)
	if err == nil && whole.HasFieldDeadlines() {
		p.holdPart(&whole)
		c.args[3] = rdb.Redis.Payload(&whole)
	}
	return err
}

// The scripts move held deadlines back: those of keys, and those in a page of a hash.
const (
	releasePrelude = `local function held(at) return at >= tonumber(ARGV[1]) and at < tonumber(ARGV[2]) end `
	releaseKeys    = releasePrelude + `for _, key in ipairs(KEYS) do
		local at = redis.call('PEXPIRETIME', key)
		if held(at) then redis.call('PEXPIREAT', key, at - ARGV[3]) end
	end`
	releaseFields = releasePrelude + `if redis.call('TYPE', KEYS[1]).ok ~= 'hash' then return '0' end
	local page = redis.call('HSCAN', KEYS[1], ARGV[4], 'COUNT', 500, 'NOVALUES')
	for _, field in ipairs(page[2]) do
		local at = redis.call('HPEXPIRETIME', KEYS[1], 'FIELDS', 1, field)[1]
		if held(at) then redis.call('HPEXPIREAT', KEYS[1], at - ARGV[3], 'FIELDS', 1, field) end
	end
	return page[1]`
)

func releaseCommand(script string, cursor any, keys ...any) command {
	return newCommand(0, slices.Concat([]any{"EVAL", script, len(keys)}, keys, []any{int64(heldFrom - year), int64(heldUntil + year), int64(holdShift), cursor})...)
}

// releasers is how many pages of keys are released at the same time. The user's programs wait for that.
const releasers = 4

// release lets keys expire again. It may be repeated.
func (j *journal) release(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	pages := make(chan []client.Entry)
	var workers sync.WaitGroup
	for range releasers {
		workers.Go(func() {
			l := &link{dial: j.dial}
			defer l.close()
			for page := range pages {
				if err := releasePage(ctx, l, page, j.Fields); err != nil {
					fail(err)
				}
			}
		})
	}
	err := j.cluster.scan(ctx, func(page []client.Entry) error {
		pages <- page
		return nil
	})
	close(pages)
	workers.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

func releasePage(ctx context.Context, l *link, page []client.Entry, fields bool) error {
	var keys []any
	var hashes []command
	for _, e := range page {
		if isHeld(time.Now().UnixMilli() + e.TTL.Milliseconds()) {
			keys = append(keys, e.Key)
		}
		if fields && e.Collection {
			hashes = append(hashes, releaseCommand(releaseFields, 0, e.Key))
		}
	}
	err := releaseHashes(ctx, l, hashes) // first: a hash may end with its last field
	if err == nil && len(keys) > 0 {
		_, err = l.doAll(ctx, releaseCommand(releaseKeys, 0, keys...))
	}
	return err
}

// releaseHashes repeats each command with its next cursor.
func releaseHashes(ctx context.Context, l *link, commands []command) error {
	for len(commands) > 0 {
		cursors, err := redis.ByteSlices(l.doAll(ctx, commands...))
		if err != nil {
			return err
		}
		for i, c := range commands {
			c.args[len(c.args)-1] = cursors[i]
		}
		commands = slices.DeleteFunc(commands, func(c command) bool { return c.has(len(c.args)-1, "0") })
	}
	return nil
}
