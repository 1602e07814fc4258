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
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// This file holds the deadlines of keys while commands are replayed, and releases them. See package helddeadline.

// hold leaves a deadline as it is if the replay must end before it.
func (p *progress) hold(deadline int64) int64 {
	if p.horizon != 0 && deadline > p.horizon && !helddeadline.Is(deadline) {
		return deadline
	}
	p.holds = p.holds || deadline > 0
	return helddeadline.Hold(deadline)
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
	if i >= len(c.args) {
		return false
	}
	deadline := deadlineOf(unit, c.args[i], helddeadline.Until, now)
	if deadline < 0 {
		return false
	}
	c.args[i] = strconv.AppendInt(nil, p.hold(deadline), 10)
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

func releaseCommand(script string, db int, keys ...any) command {
	const cursor = 0
	return newCommand(db, slices.Concat([]any{"EVAL", script, len(keys)}, keys, []any{int64(helddeadline.From), int64(helddeadline.Until), int64(helddeadline.Shift), cursor})...)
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
	keys := map[int][]any{} // by database
	var hashes []command
	for _, e := range page {
		key := keyOf(e.Key)
		if helddeadline.Is(time.Now().UnixMilli() + e.TTL.Milliseconds()) {
			keys[key.DB] = append(keys[key.DB], key.Name)
		}
		if fields && e.Collection {
			hashes = append(hashes, releaseCommand(releaseFields, key.DB, key.Name))
		}
	}
	err := releaseHashes(ctx, l, hashes) // first: a hash may end with its last field
	if err != nil || len(keys) == 0 {
		return err
	}
	var commands []command
	for db, names := range keys {
		commands = append(commands, releaseCommand(releaseKeys, db, names...))
	}
	_, err = l.doAll(ctx, commands...)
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
