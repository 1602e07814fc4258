package migrate

import (
	"bufio"
	"context"
	"errors"
	"slices"

	"github.com/ringraft/ringraft/internal/transfer/rdb"
)

// An import stores its files in two passes: first the keys that need a replay, and then the others. See replayedkeys.go.

func (im *importing) store(ctx context.Context) error {
	if im.replayed.any() {
		if err := im.replay(ctx); err != nil {
			return err
		}
	}
	if err := im.endReplay(ctx); err != nil || im.replayed.all {
		return err
	}
	return im.load(ctx)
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

// replay is the first pass. It resumes at the journal's offset.
func (im *importing) replay(ctx context.Context) error {
	j := im.journal
	now := j.cluster.now()
	limits := j.cluster.placed.Limits()
	prepare := func(p *rdb.Part) bool {
		if !im.replayed.hasPart(p) {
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
		return overwrites && !im.replayed.has(p.Key)
	}
	return im.read(&fileVisitor{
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
			return j.replay(ctx, b)
		},
	})
}

// endReplay lets keys expire again, and lets the cluster evict them if the import allows that.
func (im *importing) endReplay(ctx context.Context) error {
	c := im.journal.cluster
	if im.holds && im.replayed.any() || im.inherits {
		c.note("the commands are replayed; setting the expiry times of their keys")
	}
	if im.holds || im.inherits {
		if err := im.journal.release(ctx); err != nil {
			return err
		}
	}
	if err := c.checkEvictions(ctx, 0); err != nil || im.Evict == nil {
		return err
	}
	if _, err := im.journal.doAll(ctx, c.deleteLanes(journalName)); err != nil { // they must not count as evicted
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
