package migrate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// An import stores its files in two passes: first the keys that need a replay, and then the others. See replayedkeys.go.

// A replay through pipes may take leastAllowance, and checksPerReplay times as long as the check of the files.
const (
	leastAllowance  = 10 * time.Second
	checksPerReplay = 50
	// horizonMargin covers the difference between this process's time and the cluster's.
	horizonMargin = 2 * time.Second
)

func (im *importing) store(ctx context.Context) (err error) {
	needsLoad := true
	switch {
	case im.replayed.any() && im.router != nil:
		needsLoad, err = im.replayThroughPipes(ctx)
	case im.replayed.any():
		needsLoad, err = im.replay(ctx, im.journal.replay)
	}
	if err != nil {
		return err
	}
	if err := im.endReplay(ctx); err != nil || !needsLoad {
		return err
	}
	return im.load(ctx)
}

// replayThroughPipes holds only the deadlines within its allowance, since releasing one costs more than several commands.
func (im *importing) replayThroughPipes(ctx context.Context) (needsLoad bool, err error) {
	j := im.journal
	p, err := openPipes(ctx, j, im.router)
	if err != nil {
		return false, err
	}
	defer p.close()
	end := j.cluster.now() + im.allowance.Milliseconds()
	j.horizon = end + horizonMargin.Milliseconds()
	checkTime := func() error {
		if j.cluster.now() > end {
			return fmt.Errorf("%w: it took over %v, so keys may have expired too early", errPipeFailed, im.allowance.Round(time.Second))
		}
		return nil
	}
	needsLoad, err = im.replay(ctx, func(ctx context.Context, b batch) error {
		return cmp.Or(p.replay(ctx, b), checkTime())
	})
	if err == nil {
		err = p.drain()
	}
	return needsLoad, cmp.Or(checkTime(), err) // a key that has expired can cause other errors
}

func (im *importing) read(v *fileVisitor) error {
	if im.Stream != nil {
		return v.read(im.Stream)
	}
	return v.readAll(im.Paths)
}

// count counts a part of the dump, and reports whether it is unexpired.
func (im *importing) count(p *rdb.Part, now int64) bool {
	expired := p.Deadline != 0 && p.Deadline <= now
	switch {
	case p.From > 0 || p.Type == rdb.Library:
	case expired:
		im.Expired++
	default:
		im.Keys++
	}
	return !expired
}

// replay is the first pass. It resumes at the journal's offset, and reports whether it has left anything for the second one.
func (im *importing) replay(ctx context.Context, run func(context.Context, batch) error) (needsLoad bool, err error) {
	j := im.journal
	now := j.cluster.now()
	limits := j.cluster.placed.Limits()
	prepare := func(p *rdb.Part) bool {
		if !im.replayed.hasPart(p) {
			needsLoad = true
			return false
		}
		if im.holds {
			j.holdPart(p)
		}
		unexpired := im.count(p, now)
		return unexpired && j.Phase == copying
	}
	loadedLater := func(c command) bool {
		p, overwrites := c.overwrite(now, limits)
		isLater := overwrites && !im.replayed.has(p.Key)
		needsLoad = needsLoad || isLater
		return isLater
	}
	err = im.read(&fileVisitor{
		bytes: im.Progress("importing"),
		dump: func(in *bufio.Reader) error {
			_, err := j.loadDump(ctx, in, prepare)
			return err
		},
		commands: func(b batch) error {
			b.commands = slices.DeleteFunc(b.commands, loadedLater)
			if len(b.commands) == 0 {
				return nil
			}
			j.Phase = replaying
			im.holds = true
			im.Commands += int64(len(b.commands))
			return run(ctx, b)
		},
	})
	return needsLoad, err
}

// endReplay lets keys expire again, and lets the cluster evict them if the import allows that.
func (im *importing) endReplay(ctx context.Context) error {
	c := im.journal.cluster
	holds := im.holds && (im.journal.horizon == 0 || im.journal.holds)
	if holds && im.replayed.any() || im.inherits {
		c.note("the commands are replayed; setting the expiry times of their keys")
	}
	if holds || im.inherits {
		if err := im.journal.release(ctx); err != nil {
			return err
		}
	}
	if err := c.checkEvictions(ctx, 0); err != nil || im.Evict == nil {
		return err
	}
	if _, err := im.journal.doAll(ctx, c.deleteLanes(im.journal.name)); err != nil { // they must not count as evicted
		return err
	}
	c.evicts = true
	return im.Evict(ctx)
}

// load is the second pass. It may be repeated.
func (im *importing) load(ctx context.Context) error {
	c := im.journal.cluster
	l, err := im.journal.newLoader(ctx)
	if err != nil {
		return err
	}
	defer l.close()
	now := c.now()
	err = im.read(&fileVisitor{
		bytes: im.Progress("importing"),
		dump: func(in *bufio.Reader) error {
			dump := &dumpReader{in: in}
			wanted := func(p *rdb.Part) bool { return !im.replayed.hasPart(p) && im.count(p, now) }
			err := dataset(dump.parts).filter(ctx, wanted)(func(p *rdb.Part) error { return l.store(ctx, p) })
			if !im.replayed.any() {
				c.noteOmitted(dump.Summary)
			}
			return err
		},
		commands: func(b batch) error { return im.loadOverwrites(ctx, l, b) },
	})
	if err != nil {
		return err
	}
	return l.flush(ctx)
}

func (im *importing) loadOverwrites(ctx context.Context, l *loader, b batch) (err error) {
	if im.OnlyDump && len(b.commands) > 0 {
		return errors.New("commands follow the dump, so it is an append-only file")
	}
	now := l.cluster.now()
	for _, c := range b.commands {
		p, overwrites := c.overwrite(now, l.limits)
		if !overwrites || im.replayed.has(p.Key) {
			continue
		}
		im.Commands++
		if p.Deadline != 0 && p.Deadline <= now {
			err = l.delete(ctx, Key{p.DB, string(p.Key)})
		} else {
			err = l.store(ctx, &p)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}
