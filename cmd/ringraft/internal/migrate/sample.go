package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
)

// This file reads the keys of a server for [Check].

// sample checks keys. If it has not read all, it estimates the size of the rest.
type sample struct {
	*Report
	source       *keyspace // with the server's own database numbers
	scope        scope
	inventory    *inventory // nil without a cluster
	cluster      op.Limits
	builder      transfer.Builder
	read         int64 // keys
	theirs, ours int64 // their bytes
	limits       []operandLimit
	statistics   info // of the source
}

// largeKey is from how many bytes on a collection is read in pages.
const largeKey = 32 << 20

func (s *sample) take(ctx context.Context, all info, most int64) error {
	s.statistics = all
	databases := all.databases()
	for _, n := range databases {
		s.Keys += n
	}
	for _, db := range slices.Sorted(maps.Keys(databases)) {
		mapped, err := s.scope.clusterDB(db)
		if err != nil {
			s.problem("%v", err)
			continue
		}
		if err := transfer.CheckDatabase(mapped, s.cluster); err != nil {
			s.problem("database %d has %d keys, and %v", db, databases[db], err)
			continue
		}
		share := int64(math.MaxInt64)
		if most > 0 {
			share = int64(float64(most)*float64(databases[db])/float64(s.Keys)) + keysAtOnce
		}
		if err := s.source.scanDatabase(ctx, db, share, func(keys []Key) error { return s.add(ctx, keys) }); err != nil {
			return err
		}
	}
	s.Bytes = int64(float64(s.ours) * float64(s.Keys) / float64(max(s.read, 1)))
	if most > 0 && s.read < s.Keys {
		s.note("only %d of %d keys were checked; leave out --sample to check all", s.read, s.Keys)
		if s.theirs > 0 { // the sample may have missed large keys
			s.Bytes = max(s.Bytes, int64(float64(all.number("used_memory_dataset"))*float64(s.ours)/float64(s.theirs)))
		}
	}
	return ctx.Err()
}

// checkOperand names commands that the server replicates as they are, and that would exceed a limit with this key.
func (s *sample) checkOperand(key Key, kind rdb.Type, bytes, elements int64) {
	if kind == rdb.Sorted {
		elements *= 2
	}
	for _, limit := range s.limits {
		if !slices.Contains(limit.kinds, kind) || bytes <= limit.bytes && elements <= limit.strings {
			continue
		}
		for name := range strings.FieldsSeq(limit.commands) {
			if s.statistics.number("cmdstat_"+name) > 0 {
				s.problem("%s is in use, and would fail on %v, which is too large for it; docs/reference/limits.md lists the limits", strings.ToUpper(name), key)
			}
		}
	}
}

func (s *sample) add(ctx context.Context, keys []Key) error {
	var commands []command
	for _, key := range keys {
		commands = append(commands, newCommand(key.DB, "TYPE", key.Name), newCommand(key.DB, "MEMORY", "USAGE", key.Name))
	}
	replies, err := s.source.ask(ctx, commands...)
	if err != nil {
		return err
	}
	var small []Key
	for i, key := range keys {
		kind, err := redis.String(replies[2*i], nil)
		if err != nil {
			return fmt.Errorf("TYPE of %v: %w", key, err)
		}
		size, _ := replies[2*i+1].(int64) // Redis 3 does not tell
		switch known := s.count(key, kind, size); {
		case !known:
		case size < largeKey:
			small = append(small, key)
		case kind == string(rdb.String):
			s.checkLongString(key, size)
		default:
			s.checkValue(key, s.source.pagedValue(ctx, key, rdb.Type(kind)))
		}
		if kind == string(rdb.Stream) {
			s.checkProducers(ctx, key)
		}
	}
	return s.source.read(ctx, small, func(key Key, v value) error {
		s.checkValue(key, v)
		return nil
	})
}

// count counts a key, and reports whether it exists and has a type that Ringraft knows.
func (s *sample) count(key Key, kind string, size int64) bool {
	if kind == "none" {
		return false
	}
	s.read++
	s.theirs += size
	s.Sampled[kind]++
	if datatype.ByName(kind).Known() {
		return true
	}
	if s.Sampled[kind] == 1 {
		s.problem("Ringraft lacks the type %s, as of %v", kind, key)
	}
	s.ours += size
	return false
}

// checkLongString goes by the bytes that the server counts for it.
func (s *sample) checkLongString(key Key, size int64) {
	s.ours += size
	if s.inventory != nil {
		db, _ := s.scope.clusterDB(key.DB) // take has checked it
		s.inventory.Add(database.Key(db, []byte(key.Name)), size)
	}
	if size > int64(s.cluster.MaxString()) {
		s.problem("%v has about %d MiB, and the limit for a string is %d MiB", key, size>>20, s.cluster.MaxString()>>20)
	}
}

func (s *sample) checkValue(key Key, v value) {
	var refusal error
	var kind rdb.Type
	var bytes, elements int64
	err := s.scope.mapParts(dataset(v))(func(p *rdb.Part) error {
		k := transfer.Key{Part: p}
		refusal = cmp.Or(refusal, transfer.Check(k, s.cluster))
		kind = p.Type
		bytes += int64(p.Size() + p.Len())
		elements += int64(p.Len())
		if s.inventory != nil {
			s.ours += s.inventory.AddKey(k)
		} else {
			s.ours += s.builder.Cost(k)
		}
		return nil
	})
	s.checkOperand(key, kind, bytes, elements)
	if err := cmp.Or(err, refusal); err != nil {
		s.problem("%v", err)
	}
}

// checkProducers finds a stream that gets XADD IDMP. The statistics of commands do not show options.
func (s *sample) checkProducers(ctx context.Context, key Key) {
	fields, _ := redis.Values(s.source.do(ctx, key.DB, "XINFO", "STREAM", key.Name)) // the key may be gone
	var stream struct {
		Added int64 `redis:"iids-added"`
	}
	if err := redis.ScanStruct(fields, &stream); err == nil && stream.Added > 0 {
		s.problem("Ringraft lacks XADD IDMP, which has added %d entries to %v", stream.Added, key)
	}
}
