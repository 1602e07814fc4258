package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// replay runs the commands of a batch that are behind the stored offset.
func (j *journal) replay(ctx context.Context, b batch) error {
	var queued []command
	for _, c := range b.commands {
		if c.end <= j.Offset || j.scope.skips(c) {
			continue
		}
		selected := c.db
		if err := j.scope.mapCommand(&c); err != nil {
			return fmt.Errorf("%v: %w", c, err)
		}
		if c.flushes() || c.name() == "FUNCTION" { // no transaction can have these, but they may be repeated
			if err := j.commitDivisible(ctx, queued); err != nil {
				return err
			}
			if err := j.runAlone(ctx, c); err != nil {
				return err
			}
			queued = nil
		} else if err := j.holdCommand(&c, j.cluster.now()); err != nil {
			return fmt.Errorf("%v: %w", c, err)
		} else {
			queued = append(queued, c)
		}
		j.Offset = c.end
		j.DB = selected
	}
	if b.end < j.Offset {
		return nil
	}
	j.Offset, j.DB = b.end, b.db
	if err := j.commitDivisible(ctx, queued); err != nil {
		return err
	}
	return j.cluster.checkEvictions(ctx, time.Second)
}

func (c command) flushes() bool { return c.name() == "FLUSHALL" || c.name() == "FLUSHDB" }

func (c command) has(i int, word string) bool {
	return i < len(c.args) && strings.EqualFold(string(c.args[i]), word)
}

func (j *journal) runAlone(ctx context.Context, c command) error {
	switch {
	case c.name() == "FLUSHALL":
		return j.flush(ctx, c, allDatabases)
	case c.name() == "FLUSHDB":
		return j.flush(ctx, c, c.db)
	case c.has(1, "load") && len(c.args) == 3:
		c.args = slices.Insert(c.args, 2, []byte("REPLACE"))
	case c.has(1, "restore") && len(c.args) >= 3 && !c.has(3, "flush"):
		c.args = append(c.args[:3], []byte("REPLACE"))
	}
	_, err := j.doAll(ctx, c)
	if c.has(1, "delete") && errors.Is(err, redis.Error("ERR Library not found")) {
		return nil
	}
	return err
}

// flush replays FLUSHALL or FLUSHDB. In a file, that only meets keys from the same file. A server's flush can be an accident, so the rules
// apply to it.
func (j *journal) flush(ctx context.Context, c command, db int) error {
	if j.History != "" {
		doomed, err := j.cluster.planFlush(ctx, j.scope, db)
		if err != nil {
			return err
		}
		if doomed.forbidden != nil {
			return fmt.Errorf("the source has run %s, but %w. Then run the command again", c.name(), doomed.forbidden)
		}
		j.cluster.announce(doomed)
	}
	return j.clear(ctx, db)
}
