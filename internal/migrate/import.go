package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/rule"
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

	rehearsing bool // the cluster is a rehearsal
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
	holds       bool     // commands follow the dump
	inherits    bool     // an unfinished import has left held deadlines
	doomed      deletion // by Replace
	begun       bool     // the cluster may have changed
}

// Run returns the counts also after an error.
func (im Import) Run(ctx context.Context, c *Cluster) (Imported, error) {
	if im.Stream != nil && (im.Replace || im.Merge) { // the cluster's keys are at stake, so it is checked first
		path, err := saveStream(ctx, io.TeeReader(im.Stream, im.Progress("receiving")))
		if err != nil {
			return Imported{}, fmt.Errorf("nothing was stored: keeping the input in $TMPDIR: %w", err)
		}
		defer os.Remove(path)
		im.Stream = nil
		im.Paths = []string{path}
	}
	run := &importing{Import: im, journal: c.journal(journalName)}
	defer run.journal.close()
	err := run.run(ctx, c)
	if err != nil && !run.begun && !im.rehearsing {
		err = fmt.Errorf("nothing was stored: %w", err)
	}
	return run.Imported, err
}

func (im *importing) run(ctx context.Context, c *Cluster) (err error) {
	if im.Stream != nil {
		im.inspectHead()
		return im.apply(ctx, c, im.store)
	}
	if im.Replace {
		if im.doomed, err = c.planReplace(ctx); err != nil {
			return err
		}
	}
	inv := c.newInventory()
	if err := inv.addAll(ctx, im.inspectFiles(ctx)); err != nil {
		return err
	}
	if im.holds && (im.Merge || !im.doomed.isEmpty()) {
		return im.runRehearsed(ctx, c)
	}
	if err := im.checkFit(ctx, inv, im.inspectFiles(ctx)); err != nil {
		return err
	}
	return im.apply(ctx, c, im.store)
}

// runRehearsed imports the keys that the files make in an empty cluster.
func (im *importing) runRehearsed(ctx context.Context, c *Cluster) error {
	r, err := startRehearsal(ctx, c.note)
	if err != nil {
		return fmt.Errorf("starting a temporary node to rehearse the commands: %w", err)
	}
	defer r.close()
	if im.Imported, err = r.run(ctx, im.Import); err != nil {
		return err
	}
	result := r.keyspace()
	defer result.close()
	parts := result.dataset(ctx)
	inv := c.newInventory()
	if err := inv.addAll(ctx, parts); err != nil {
		return err
	}
	if err := im.checkFit(ctx, inv, parts); err != nil {
		return err
	}
	im.holds = false
	im.fingerprint += ", rehearsed" // its commands must not be resumed on top of their result
	return im.apply(ctx, c, func(ctx context.Context) error { return im.journal.loadDataset(ctx, parts) })
}

func (im *importing) inspectHead() {
	marked := func(field string) bool { return bytes.Contains(im.Head, []byte(field+"\xc0\x01")) }
	im.holds = !rdb.IsFile(im.Head) || marked("aof-preamble") || marked("aof-base")
	im.fingerprint = rand.Text() // other commands can begin alike, so they cannot be resumed
	if !im.holds {
		im.fingerprint = fmt.Sprint(xxhash.Sum64(im.Head)) // it has the time of the dump
	}
}

// inspectFiles returns the unexpired keys of the dump. Reading them also checks the names of the commands, and sets holds and fingerprint.
func (im *importing) inspectFiles(ctx context.Context) dataset {
	supported := supportedCommands()
	var all dataset = func(visit rdb.Visitor) error {
		hash := xxhash.New()
		files := &fileVisitor{
			bytes: io.MultiWriter(hash, im.Progress("checking")),
			dump:  func(in *bufio.Reader) error { return (&dumpReader{in: in}).parts(visit) },
			commands: func(b batch) error {
				for _, c := range b.commands {
					im.holds = true
					if !supported[c.name()] {
						return fmt.Errorf("the cluster lacks the command %v; docs/redis.md lists its commands", c)
					}
				}
				return ctx.Err()
			},
		}
		err := files.readAll(im.Paths)
		im.fingerprint = fmt.Sprint(hash.Sum64())
		return err
	}
	now := im.journal.cluster.now()
	return all.filter(ctx, func(p *rdb.Part) bool { return p.Deadline == 0 || p.Deadline > now })
}

// checkFit checks the inventory of parts. A merge reads them again if it fits only by overwriting keys.
func (im *importing) checkFit(ctx context.Context, inv *inventory, parts dataset) error {
	if err := inv.check(ctx); err != nil || !im.Merge {
		return err
	}
	if err := inv.addStored(ctx); err != nil || inv.checkRoom() == nil {
		return err
	}
	if err := inv.subtractOverwritten(ctx, parts); err != nil {
		return err
	}
	return inv.checkRoom()
}

// apply changes the cluster: it calls store while the journal says that an import is under way.
func (im *importing) apply(ctx context.Context, c *Cluster, store func(context.Context) error) error {
	j := im.journal
	im.begun = im.Replace
	if err := im.claim(ctx, c); err != nil {
		return err
	}
	im.begun = true
	err := store(ctx)
	if err == nil && (im.holds || im.inherits) {
		c.note("the files are read; setting the keys' expiry times")
		err = cmp.Or(j.release(ctx), c.checkEvictions(ctx, 0))
	}
	if err != nil {
		return j.noteFailure(ctx, err)
	}
	if im.Keys > 0 && c.placed.Settings.Policy() == rule.StringsLRU && !im.rehearsing {
		c.note("a dump has no maxmemory-policy, and the cluster's default evicts strings even without a TTL; set that of your Redis with CONFIG SET")
	}
	return j.remove(ctx)
}

func (im *importing) claim(ctx context.Context, c *Cluster) error {
	j, source := im.journal, "file "+im.fingerprint
	if im.Replace {
		if err := j.replace(ctx, im.doomed); err != nil {
			return err
		}
	}
	return j.claim(ctx, func() error {
		im.inherits = im.Merge && j.Phase != ""
		switch {
		case j.Source == source:
			return j.failure()
		case j.History != "":
			return fmt.Errorf("the cluster follows %s; run ringraft migrate finish first", j.Source)
		}
		j.progress = progress{Source: source, Phase: copying, Fields: im.inherits}
		if im.Merge {
			return nil
		}
		return c.checkEmpty(ctx, "add --merge to keep its keys, or --replace to delete them")
	})
}

func (im *importing) store(ctx context.Context) (err error) {
	j := im.journal
	v := &fileVisitor{
		bytes: im.Progress("importing"),
		dump:  func(in *bufio.Reader) error { return im.storeDump(ctx, in) },
		commands: func(b batch) error {
			j.Phase, im.holds, im.Commands = replaying, true, im.Commands+int64(len(b.commands))
			return j.replay(ctx, b)
		},
	}
	if im.Stream != nil {
		err = v.read(im.Stream)
	} else {
		err = v.readAll(im.Paths)
	}
	return err
}

func (im *importing) storeDump(ctx context.Context, in *bufio.Reader) error {
	now := im.journal.cluster.now()
	_, err := im.journal.loadDump(ctx, in, func(p *rdb.Part) bool {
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
