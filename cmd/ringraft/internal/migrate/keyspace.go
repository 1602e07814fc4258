package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
)

// keysAtOnce is how many keys are read in one pipeline.
const keysAtOnce = 100

// Key is a key in a database.
type Key struct {
	DB   int
	Name string
}

func keyOf(native string) Key {
	db, name := database.Split([]byte(native))
	return Key{db, string(name)}
}

func (k Key) native() string { return string(database.Key(k.DB, []byte(k.Name))) }
func (k Key) String() string { return fmt.Sprintf("key %.200q of database %d", k.Name, k.DB) }

// isOwn reports whether the key belongs to this package.
func (k Key) isOwn() bool { return k.DB == journalDB && strings.HasPrefix(k.Name, journalName) }

// keyspace reads the keys of a Redis or of a cluster. Keys have the cluster's database numbers on both sides.
type keyspace struct {
	link
	info    info     // of a Redis, when the connection was made
	cluster *Cluster // nil for a Redis
	scope   scope
}

// localDB returns this side's number for a database of the cluster.
func (k *keyspace) localDB(db int) int {
	if k.cluster != nil {
		return db
	}
	return k.scope.sourceDB(db)
}

func (k *keyspace) replication(ctx context.Context) (info, error) {
	return parseInfo(k.do(ctx, 0, "INFO", "replication"))
}

// scan visits all keys of the scope in pages. A key may come twice.
func (k *keyspace) scan(ctx context.Context, visit func([]Key) error) error {
	if k.cluster != nil {
		return k.cluster.scan(ctx, func(page []client.Entry) error {
			keys := make([]Key, len(page))
			for i, e := range page {
				keys[i] = keyOf(e.Key)
			}
			return visit(slices.DeleteFunc(keys, func(key Key) bool { return !k.scope.owns(key) }))
		})
	}
	fields, err := parseInfo(k.do(ctx, 0, "INFO", "keyspace"))
	for _, db := range slices.Sorted(maps.Keys(fields.databases())) {
		if err := k.scanDatabase(ctx, db, math.MaxInt64, visit); err != nil {
			return err
		}
	}
	return err
}

// scanDatabase takes the number that the Redis uses. It fails for a key outside the scope.
func (k *keyspace) scanDatabase(ctx context.Context, db int, most int64, visit func([]Key) error) error {
	mapped, err := k.scope.clusterDB(db)
	if err != nil {
		return err
	}
	for cursor, more := "0", true; more; more = cursor != "0" && most > 0 {
		var names []string
		reply, err := redis.Values(k.do(ctx, db, "SCAN", cursor, "COUNT", min(most, op.MaxKeys)))
		if err == nil {
			_, err = redis.Scan(reply, &cursor, &names)
		}
		keys := make([]Key, len(names))
		for i, name := range names {
			keys[i] = Key{mapped, name}
			err = cmp.Or(err, k.scope.checkSlot([]byte(name)))
		}
		if most -= int64(len(keys)); err == nil {
			err = visit(slices.DeleteFunc(keys, Key.isOwn))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// missing returns those of the keys that do not exist here.
func (k *keyspace) missing(ctx context.Context, keys []Key) (absent []Key, err error) {
	commands := make([]command, len(keys))
	for i, key := range keys {
		commands[i] = newCommand(k.localDB(key.DB), "EXISTS", key.Name)
	}
	replies, err := k.doAll(ctx, commands...)
	for i, reply := range replies {
		if reply == int64(0) {
			absent = append(absent, keys[i])
		}
	}
	return absent, err
}

// scanBoth visits the keys of a, and then those that only b has.
func scanBoth(ctx context.Context, a, b *keyspace, visit func([]Key) error) error {
	if err := a.scan(ctx, visit); err != nil {
		return err
	}
	return b.scan(ctx, func(keys []Key) error {
		extra, err := a.missing(ctx, keys)
		if err != nil {
			return err
		}
		return visit(extra)
	})
}

// value visits the parts of a key. There is none if the key is missing.
type value func(rdb.Visitor) error

// read visits the values of keys, in their order.
func (k *keyspace) read(ctx context.Context, keys []Key, visit func(Key, value) error) error {
	deadlineOf := "PEXPIRETIME"
	if k.cluster == nil {
		deadlineOf = "PTTL" // Redis 6 has only this
	}
	for some := range slices.Chunk(keys, keysAtOnce) {
		commands := []command{newCommand(k.localDB(some[0].DB), "TIME")}
		for _, key := range some {
			commands = append(commands, newCommand(k.localDB(key.DB), deadlineOf, key.Name), newCommand(k.localDB(key.DB), "DUMP", key.Name))
		}
		replies, err := k.ask(ctx, commands...)
		if err != nil {
			return err
		}
		for i, key := range some {
			if err := visit(key, k.valueOf(ctx, key, replies[0], replies[1+2*i], replies[2+2*i])); err != nil {
				return err
			}
		}
	}
	return nil
}

func (k *keyspace) valueOf(ctx context.Context, key Key, clock, ttl, dumped any) value {
	return func(visit rdb.Visitor) error {
		deadline, err := redis.Int64(ttl, nil)
		head := rdb.Part{DB: key.DB, Key: []byte(key.Name), Deadline: max(deadline, 0)}
		if k.cluster == nil && deadline >= 0 {
			head.Deadline += timeIn(clock)
		}
		switch payload, refusal := redis.Bytes(dumped, nil); {
		case err != nil, deadline == -2, dumped == nil:
		case refusal == nil:
			err = rdb.ReadPayload(payload, head, visit)
		case k.cluster != nil: // it is too large for DUMP
			err = transfer.ReadRemote(ctx, k.cluster.client, key.native(), head, visit)
		default:
			err = fmt.Errorf("DUMP: %w", refusal)
		}
		if err != nil {
			return fmt.Errorf("%v: %w", key, err)
		}
		return nil
	}
}

// timeIn returns the reply to TIME in ms, or the time here if it was refused.
func timeIn(reply any) int64 {
	if t, err := redis.Int64s(reply, nil); err == nil && len(t) == 2 {
		return 1000*t[0] + t[1]/1000
	}
	return time.Now().UnixMilli()
}

// libraries returns the texts of the functions, sorted.
func (k *keyspace) libraries(ctx context.Context) (texts []string, err error) {
	payload, err := redis.Bytes(k.do(ctx, 0, "FUNCTION", "DUMP"))
	if isRefusal(err) && strings.Contains(err.Error(), "unknown command") { // before Redis 7
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	err = rdb.ReadPayload(payload, rdb.Part{}, func(p *rdb.Part) error {
		texts = append(texts, string(p.Value))
		return nil
	})
	slices.Sort(texts)
	return texts, err
}
