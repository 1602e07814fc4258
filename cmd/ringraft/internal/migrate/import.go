package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/transfer"
)

// Import stores files of Redis. If it is repeated after an interruption, it stores a dump again, and resumes commands.
type Import struct {
	Paths []string // checked whole before anything is stored
	// Stream takes their place if the input can be read only once. Head is its beginning.
	Stream io.Reader
	Head   []byte

	// Into confines the import to one database, unless it is nil. Replace and Merge then concern only that.
	Into *Destination

	Replace bool // delete the cluster's keys first
	Merge   bool // keep them, unless the files have the same
	// Evict lets the cluster evict keys, unless it is nil. It is called after commands were replayed, because these need all their keys.
	Evict func(context.Context) error
	// Disposable says that the caller is the cluster's only client, and discards its keys after a failure. Then keys are checked only
	// while they are stored.
	Disposable bool
	// OnlyDump says that the only file has no commands. A disposable import then reads it once.
	OnlyDump bool
	// Progress returns who gets the bytes that a phase reads.
	Progress func(phase string) io.Writer

	rehearsing bool // the cluster is a rehearsal
}

// Imported counts what an import has done.
type Imported struct {
	Keys     int64 `json:"stored"`  // of the dump
	Expired  int64 `json:"expired"` // keys of the dump that were past their deadline
	Commands int64 `json:"commands"`

	Evicted *transfer.Evicted `json:"-"` // by the cluster, meanwhile; or nil
}

// importing is a run of an Import.
type importing struct {
	Import
	Imported
	journal     *journal
	fingerprint string
	replayed    replayedKeys
	router      *router       // nil: commands run under the journal
	allowance   time.Duration // for the replay through pipes
	holds       bool          // commands follow the dump
	inherits    bool          // an unfinished import has left held deadlines
	doomed      deletion      // by Replace
	begun       bool          // the cluster may have changed
}

// Run returns the counts also after an error.
func (im Import) Run(ctx context.Context, c *Cluster) (Imported, error) {
	// If the cluster's keys are at stake, a stream is checked first. Evictions need to know its commands.
	if im.Stream != nil && (im.Replace || im.Merge || im.Evict != nil || im.Into != nil) {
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
	if err != nil && run.begun && !im.Disposable {
		run.Evicted = c.EvictedBeforeFailure(ctx)
	}
	return run.Imported, err
}

func (im *importing) run(ctx context.Context, c *Cluster) (err error) {
	if im.Stream != nil {
		im.inspectHead()
		return im.apply(ctx, c, im.store)
	}
	if im.Into != nil {
		return im.runIntoDatabase(ctx, c)
	}
	if im.Disposable {
		return im.runDisposable(ctx, c)
	}
	if im.Replace {
		if im.doomed, err = c.planReplace(ctx, scope{}); err != nil {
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

// runDisposable builds no pages for an estimate, unless the files turn out not to fit.
func (im *importing) runDisposable(ctx context.Context, c *Cluster) error {
	im.journal.alone = true
	if !im.OnlyDump {
		if err := im.planPipes(ctx); err != nil {
			return err
		}
	}
	err := im.apply(ctx, c, im.store)
	if errors.Is(err, errPipeFailed) && ctx.Err() == nil {
		c.note(fmt.Sprintf("%v; starting again with transactions", err))
		err = im.repeatWithoutPipes(ctx, c)
	}
	if !errors.Is(err, transfer.ErrTooSmall) {
		return err
	}
	inv := c.newInventory()
	return cmp.Or(inv.addAll(ctx, im.inspectFiles(ctx)), inv.check(ctx, im.Evict != nil), err)
}

// planPipes checks the files. The time for that shows how fast the machine is.
func (im *importing) planPipes(ctx context.Context) (err error) {
	im.router, err = newRouter(ctx, &im.journal.link)
	if err != nil {
		return err
	}
	begun := time.Now()
	err = im.inspectFiles(ctx)(func(*rdb.Part) error { return nil })
	im.allowance = leastAllowance + checksPerReplay*time.Since(begun)
	return err
}

// repeatWithoutPipes begins with FLUSHALL, which the log puts behind any write with an unknown outcome.
func (im *importing) repeatWithoutPipes(ctx context.Context, c *Cluster) error {
	if _, err := im.journal.doAll(ctx, newCommand(0, "FLUSHALL", "SYNC"), newCommand(0, "FUNCTION", "FLUSH")); err != nil {
		return err
	}
	im.router = nil
	im.Imported = Imported{}
	return im.apply(ctx, c, im.store)
}

// runRehearsed imports the keys that the files make in an empty cluster.
func (im *importing) runRehearsed(ctx context.Context, c *Cluster) error {
	return im.rehearse(ctx, c, func(parts dataset) error {
		inv := c.newInventory()
		if err := inv.addAll(ctx, parts); err != nil {
			return err
		}
		if err := im.checkFit(ctx, inv, parts); err != nil {
			return err
		}
		return im.applyDataset(ctx, c, parts)
	})
}

// rehearse calls use with the keys that the files make in a temporary node.
func (im *importing) rehearse(ctx context.Context, c *Cluster, use func(dataset) error) error {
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
	im.holds = false
	im.fingerprint += ", rehearsed" // its commands must not be resumed on top of their result
	return use(result.dataset(ctx))
}

func (im *importing) applyDataset(ctx context.Context, c *Cluster, parts dataset) error {
	return im.apply(ctx, c, func(ctx context.Context) error {
		if err := im.endReplay(ctx); err != nil {
			return err
		}
		return im.journal.loadDataset(ctx, parts)
	})
}

func (im *importing) inspectHead() {
	im.replayed.all = true // the commands are not known yet
	marked := func(field string) bool { return bytes.Contains(im.Head, []byte(field+"\xc0\x01")) }
	im.holds = !rdb.IsFile(im.Head) || marked("aof-preamble") || marked("aof-base")
	im.fingerprint = rand.Text() // other commands can begin alike, so they cannot be resumed
	if !im.holds {
		im.fingerprint = fmt.Sprint(xxhash.Sum64(im.Head)) // it has the time of the dump
	}
}

// inspectFiles returns the unexpired keys of the dump. Reading them also checks the names of the commands, and sets holds, replayed
// and fingerprint.
func (im *importing) inspectFiles(ctx context.Context) dataset {
	supported := supportedCommands()
	now := im.journal.cluster.now()
	limits := im.journal.cluster.placed.Limits()
	var all dataset = func(visit rdb.Visitor) error {
		hash := xxhash.New()
		files := &fileVisitor{
			bytes: io.MultiWriter(hash, im.Progress("checking")),
			dump:  func(in *bufio.Reader) error { return (&dumpReader{in: in}).parts(visit) },
			commands: func(b batch) error {
				for _, c := range b.commands {
					im.holds = true
					if _, overwrites := c.overwrite(now, limits); overwrites {
						continue
					}
					if !supported[c.name()] {
						return fmt.Errorf("the cluster lacks the command %v; docs/redis.md lists its commands", c)
					}
					im.replayed.add(c)
					if im.router != nil {
						im.router.add(c)
					}
				}
				return ctx.Err()
			},
		}
		err := files.readAll(im.Paths)
		im.fingerprint = fmt.Sprint(hash.Sum64())
		return err
	}
	return all.filter(ctx, func(p *rdb.Part) bool { return p.Deadline == 0 || p.Deadline > now })
}

// checkFit checks the inventory of parts. A merge reads them again if it fits only by overwriting keys.
func (im *importing) checkFit(ctx context.Context, inv *inventory, parts dataset) error {
	mayEvict := im.Evict != nil
	if err := inv.check(ctx, mayEvict); err != nil || !im.Merge || mayEvict {
		return err
	}
	return inv.CheckMerge(ctx, inv.cluster.client, parts.keys)
}

// apply changes the cluster: it calls store while the journal says that an import is under way.
func (im *importing) apply(ctx context.Context, c *Cluster, store func(context.Context) error) error {
	j := im.journal
	im.begun = im.Replace
	if err := im.claim(ctx, c); err != nil {
		return err
	}
	im.begun = true
	if err := store(ctx); err != nil {
		return j.noteFailure(ctx, err)
	}
	if err := im.countEvicted(ctx); err != nil {
		return err
	}
	im.notePolicy(c)
	return j.remove(ctx)
}

func (im *importing) notePolicy(c *Cluster) {
	policy := c.placed.Settings.Policy()
	command := "CONFIG SET"
	if im.Into != nil {
		policy = rulematch.PolicyOf(database.Prefix(im.Into.DB), c.placed.Rules, policy)
		command = fmt.Sprintf("ringraft rule set --db %d --evict", im.Into.DB)
	}
	if im.Keys > 0 && policy == rule.StringsLRU && !im.rehearsing {
		c.note("a dump has no maxmemory-policy, and the cluster's default evicts strings even without a TTL; set that of your Redis with " + command)
	}
}

func (im *importing) countEvicted(ctx context.Context) error {
	c := im.journal.cluster
	evicted, err := c.evictions.CountAtEnd(ctx)
	if evicted == nil {
		return err
	}
	stored, err := c.readProgress(ctx, im.journal.name)
	if err == nil && stored.Phase == "" && evicted.Keys > evicted.Names.Count { // the journal is counted, but never named
		evicted.Keys--
	}
	if evicted.Keys > 0 {
		im.Evicted = evicted
	}
	return err
}

func (im *importing) claim(ctx context.Context, c *Cluster) error {
	j, source := im.journal, "file "+im.fingerprint
	if im.Replace {
		if err := j.replace(ctx, im.doomed); err != nil {
			return err
		}
	}
	return j.claim(ctx, func() error {
		im.inherits = im.Merge && j.Phase != "" && im.Into == nil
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
