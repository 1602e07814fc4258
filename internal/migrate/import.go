package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/rdb"
)

// Import stores files of Redis. If it is repeated after an interruption, it stores a dump again, and resumes commands.
type Import struct {
	Paths []string // checked whole before anything is stored
	// Stream takes their place if the input can be read only once. Head is its beginning.
	Stream io.Reader
	Head   []byte

	Replace bool // delete the cluster's keys first
	Merge   bool // keep them, unless the files have the same
	// Progress returns who gets the bytes that a phase reads.
	Progress func(phase string) io.Writer
}

// Imported counts what an import has done.
type Imported struct {
	Keys     int64 `json:"stored"`  // of the dump
	Expired  int64 `json:"expired"` // keys of the dump that were past their deadline
	Commands int64 `json:"commands"`
}

// importing is a run of an Import.
type importing struct {
	Import
	Imported
	journal     *journal
	fingerprint string
	holds       bool // commands follow the dump
}

// Run returns the counts also after an error.
func (im Import) Run(ctx context.Context, c *Cluster) (Imported, error) {
	run := &importing{Import: im, journal: c.journal(journalName)}
	defer run.journal.close()
	if err := run.inspect(ctx, c); err != nil {
		return Imported{}, fmt.Errorf("nothing was stored: %w", err)
	}
	if err := run.claim(ctx, c); err != nil {
		return Imported{}, err
	}
	err := run.journal.noteFailure(ctx, run.store(ctx, c))
	return run.Imported, err
}

func (im *importing) inspect(ctx context.Context, c *Cluster) error {
	hash, need, now := xxhash.New(), int64(0), time.Now().UnixMilli()
	if im.Stream != nil {
		marked := func(field string) bool { return bytes.Contains(im.Head, []byte(field+"\xc0\x01")) }
		im.holds = !rdb.IsFile(im.Head) || marked("aof-preamble") || marked("aof-base")
		im.fingerprint = rand.Text() // other commands can begin alike, so they cannot be resumed
		if !im.holds {
			im.fingerprint = fmt.Sprint(xxhash.Sum64(im.Head)) // it has the time of the dump
		}
		return nil
	}
	err := (&fileVisitor{
		bytes: io.MultiWriter(hash, im.Progress("checking")),
		dump: func(in *bufio.Reader) error {
			_, err := rdb.Read(in, func(p *rdb.Part) error {
				if p.Deadline == 0 || p.Deadline > now {
					need += cost(p)
				}
				return cmp.Or(ctx.Err(), checkPart(p, int(c.placed.Settings.MaxValueBytes)))
			})
			return err
		},
		commands: func(b batch) error {
			im.holds = true
			return cmp.Or(ctx.Err(), im.checkMerge(b))
		},
	}).readAll(im.Paths)
	im.fingerprint = fmt.Sprint(hash.Sum64())
	return cmp.Or(err, c.checkRoom(need))
}

func (im *importing) checkMerge(b batch) error {
	if i := slices.IndexFunc(b.commands, command.flushes); i >= 0 && im.Merge {
		return fmt.Errorf("%v would delete the cluster's own keys; with --merge, import a dump instead", b.commands[i])
	}
	return nil
}

func (im *importing) claim(ctx context.Context, c *Cluster) error {
	j, source := im.journal, "file "+im.fingerprint
	if im.Replace {
		if err := cmp.Or(j.remove(ctx), j.reset(ctx)); err != nil {
			return err
		}
	}
	return j.claim(ctx, func() error {
		switch {
		case j.Source == source:
			return j.failure()
		case j.History != "":
			return fmt.Errorf("the cluster follows %s; run ringraft migrate finish first", j.Source)
		}
		if j.progress = (progress{Source: source, Phase: copying}); im.Merge {
			return nil
		}
		return c.checkEmpty(ctx, "add --merge to keep its keys, or --replace to delete them")
	})
}

func (im *importing) store(ctx context.Context, c *Cluster) (err error) {
	j := im.journal
	v := &fileVisitor{
		bytes: im.Progress("importing"),
		dump:  func(in *bufio.Reader) error { return im.storeDump(ctx, c, in) },
		commands: func(b batch) error {
			if err := im.checkMerge(b); err != nil {
				return err
			}
			j.Phase, im.holds, im.Commands = replaying, true, im.Commands+int64(len(b.commands))
			return j.replay(ctx, b)
		},
	}
	if im.Stream != nil {
		err = v.read(im.Stream)
	} else {
		err = v.readAll(im.Paths)
	}
	if err == nil && im.holds {
		err = cmp.Or(j.release(ctx), c.checkEvictions(ctx, 0))
	}
	if err != nil {
		return err
	}
	return j.remove(ctx)
}

func (im *importing) storeDump(ctx context.Context, c *Cluster, in *bufio.Reader) error {
	now := time.Now().UnixMilli()
	_, err := c.loadDump(ctx, in, func(p *rdb.Part) bool {
		if im.holds {
			im.journal.holdPart(p)
		}
		expired := p.Deadline != 0 && p.Deadline <= now
		switch {
		case p.From > 0 || p.Type == rdb.Library:
		case expired:
			im.Expired++
		default:
			im.Keys++
		}
		return !expired && im.journal.Phase == copying
	})
	return err
}

// loadDump stores the parts that prepare accepts. It returns the database in which commands after the dump begin.
func (c *Cluster) loadDump(ctx context.Context, in *bufio.Reader, prepare func(*rdb.Part) bool) (db int, err error) {
	l, err := c.newLoader(ctx)
	if err != nil {
		return 0, err
	}
	defer l.close()
	summary, err := rdb.Read(in, func(p *rdb.Part) error {
		if (Key{p.DB, string(p.Key)}).isOwn() || !prepare(p) {
			return ctx.Err()
		}
		return l.store(ctx, p)
	})
	if err != nil {
		return 0, err
	}
	for _, what := range summary.Omitted {
		c.note("left out: " + what)
	}
	return summary.StreamDB, l.flush(ctx)
}
