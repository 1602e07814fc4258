package migrate

import (
	"bufio"
	"context"
	"fmt"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
)

// An import into one database leaves the rest of the cluster at work. It has a journal of its own, so several can run at once. Commands
// could name other databases, so they always run in a rehearsal. See docs/decisions/0110-transfers.md.

// Destination is the one database that an import changes.
type Destination struct {
	DB int
	// From is the database to take from the files. With nil, only one of theirs may have keys.
	From *int
}

func (im *importing) runIntoDatabase(ctx context.Context, c *Cluster) error {
	if err := im.prepareDatabase(ctx, c); err != nil {
		return err
	}
	if err := im.inspectFiles(ctx)(func(*rdb.Part) error { return nil }); err != nil {
		return err
	}
	if im.holds {
		return im.rehearse(ctx, c, func(parts dataset) error { return im.fillDatabase(ctx, c, parts) })
	}
	dump := new(dumpReader)
	err := im.fillDatabase(ctx, c, func(visit rdb.Visitor) error {
		return im.read(&fileVisitor{
			bytes: im.Progress("importing"),
			dump: func(in *bufio.Reader) error {
				dump.in = in
				return dump.parts(visit)
			},
			commands: func(batch) error { return nil }, // there are none
		})
	})
	if err == nil {
		c.noteOmitted(dump.Summary)
	}
	return err
}

// prepareDatabase confines the cluster and the journal to the destination.
func (im *importing) prepareDatabase(ctx context.Context, c *Cluster) error {
	db := im.Into.DB
	if err := transfer.CheckDatabase(db, c.placed.Limits()); err != nil {
		return err
	}
	main, err := c.readProgress(ctx, journalName)
	if err != nil {
		return err
	}
	if main.Phase != "" {
		return fmt.Errorf("the copy of %s into the whole cluster is unfinished; see ringraft migrate status", main.Source)
	}
	im.journal.name = fmt.Sprint(journalName, ":db", db)
	im.journal.scope = scope{databases: map[int]int{db: db}}
	if err := c.confine(ctx, db); err != nil || !im.Replace {
		return err
	}
	im.doomed, err = c.planReplace(ctx, im.journal.scope)
	return err
}

// fillDatabase checks and stores the chosen database of a dataset.
func (im *importing) fillDatabase(ctx context.Context, c *Cluster, all dataset) error {
	choice := databaseChoice{Destination: *im.Into, now: c.now()}
	parts := choice.of(all)
	unexpired := parts.filter(ctx, choice.isUnexpired)
	inv := c.newInventory()
	if err := inv.addAll(ctx, unexpired); err != nil {
		return err
	}
	if err := inv.addStoredLibraries(ctx); err != nil {
		return err
	}
	if err := im.checkFitBesideOthers(ctx, inv, unexpired); err != nil {
		return err
	}
	if choice.skipped > 0 {
		c.note(fmt.Sprintf("left out: %d keys of other databases than %d", choice.skipped, choice.source))
	}
	im.Keys = 0 // a rehearsal has counted all databases
	return im.applyDataset(ctx, c, parts.filter(ctx, func(p *rdb.Part) bool { return im.count(p, choice.now) }))
}

func (im *importing) checkFitBesideOthers(ctx context.Context, inv *inventory, parts dataset) error {
	c := inv.cluster
	mayEvict := im.Evict != nil
	if err := inv.check(ctx, mayEvict); err != nil || mayEvict {
		return err
	}
	if !im.Replace {
		return inv.CheckMerge(ctx, c.client, parts.keys)
	}
	return inv.CheckMerge(ctx, c.client, func(visit func(transfer.Key) error) error {
		return c.scan(ctx, func(page []client.Entry) error {
			for _, e := range page {
				doomed := &rdb.Part{DB: im.Into.DB, Key: []byte(keyOf(e.Key).Name), Type: rdb.String}
				if err := visit(transfer.Key{Part: doomed}); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// databaseChoice takes one database out of a dataset, and gives it the number of the destination.
type databaseChoice struct {
	Destination
	now int64 // wall time in ms

	// These are of the last reading, and leave out expired keys.
	source         int
	taken, skipped int64
}

func (d *databaseChoice) isUnexpired(p *rdb.Part) bool { return p.Deadline == 0 || p.Deadline > d.now }

func (d *databaseChoice) of(all dataset) dataset {
	return func(visit rdb.Visitor) error {
		d.taken = 0
		d.skipped = 0
		if d.From != nil {
			d.source = *d.From
		}
		err := all(func(p *rdb.Part) error {
			if p.Type == rdb.Library {
				return visit(p)
			}
			if err := d.count(p); err != nil || p.DB != d.source {
				return err
			}
			moved := *p // the reader uses p for the key's next part
			moved.DB = d.DB
			return visit(&moved)
		})
		if err == nil && d.taken == 0 && d.skipped > 0 {
			return fmt.Errorf("database %d of the input is empty, and others have %d keys; correct --from-db", d.source, d.skipped)
		}
		return err
	}
}

// count lets the first key choose the source, unless the user has.
func (d *databaseChoice) count(p *rdb.Part) error {
	switch {
	case p.From > 0 || !d.isUnexpired(p):
	case p.DB == d.source || d.From == nil && d.taken == 0:
		d.source = p.DB
		d.taken++
	case d.From == nil:
		return fmt.Errorf("the input has keys in databases %d and %d; import each into a database of its own, with --from-db", d.source, p.DB)
	default:
		d.skipped++
	}
	return nil
}
