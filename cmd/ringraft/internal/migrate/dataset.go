package migrate

import (
	"bufio"
	"context"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
)

// dataset visits the parts of all keys and libraries.
type dataset func(rdb.Visitor) error

// filter leaves out the parts that keep refuses. keep may change a part.
func (parts dataset) filter(ctx context.Context, keep func(*rdb.Part) bool) dataset {
	return func(visit rdb.Visitor) error {
		return parts(func(p *rdb.Part) error {
			if !keep(p) {
				return ctx.Err()
			}
			return visit(p)
		})
	}
}

// keys is the dataset without its libraries.
func (parts dataset) keys(visit func(transfer.Key) error) error {
	return parts(func(p *rdb.Part) error {
		if p.Type == rdb.Library {
			return nil
		}
		return visit(transfer.Key{Part: p})
	})
}

// dumpReader reads a dump once.
type dumpReader struct {
	in          *bufio.Reader
	rdb.Summary // valid after parts
}

// parts is the dump's dataset, without the journal of an earlier move.
func (d *dumpReader) parts(visit rdb.Visitor) (err error) {
	d.Summary, err = rdb.Read(d.in, func(p *rdb.Part) error {
		if (Key{p.DB, string(p.Key)}).isOwn() {
			return nil
		}
		return visit(p)
	})
	return err
}

// loadDump stores the parts that prepare accepts. It returns the database in which commands after the dump begin.
func (j *journal) loadDump(ctx context.Context, in *bufio.Reader, prepare func(*rdb.Part) bool) (db int, err error) {
	dump := &dumpReader{in: in}
	if err := j.loadDataset(ctx, j.scope.mapParts(dump.parts).filter(ctx, prepare)); err != nil {
		return 0, err
	}
	j.cluster.noteOmitted(dump.Summary)
	return dump.StreamDB, nil
}

func (c *Cluster) noteOmitted(s rdb.Summary) {
	for _, what := range s.Omitted {
		c.note("left out: " + what)
	}
}

// dataset reads the keyspace anew for each call.
func (k *keyspace) dataset(ctx context.Context) dataset {
	return func(visit rdb.Visitor) error {
		libraries, err := k.libraries(ctx)
		if err != nil {
			return err
		}
		for _, p := range libraryParts(libraries) {
			if err := visit(p); err != nil {
				return err
			}
		}
		return k.scan(ctx, func(keys []Key) error {
			return k.read(ctx, keys, func(_ Key, v value) error { return v(visit) })
		})
	}
}

func libraryParts(texts []string) (parts []*rdb.Part) {
	for _, text := range texts {
		parts = append(parts, &rdb.Part{Type: rdb.Library, Value: []byte(text)})
	}
	return parts
}
