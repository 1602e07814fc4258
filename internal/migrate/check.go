package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/op"
)

// Report says what a move from a server would meet.
type Report struct {
	Server   string           `json:"server"`
	Keys     int64            `json:"keys"`
	Sampled  map[string]int64 `json:"sampled"`    // keys by type
	Bytes    int64            `json:"data_bytes"` // of one copy in Ringraft, estimated
	Problems []string         `json:"problems"`   // what would not work
	Notes    []string         `json:"notes"`      // what would be different
}

// maxProblems is how many a report lists.
const maxProblems = 100

func (r *Report) problem(format string, args ...any) {
	if len(r.Problems) < maxProblems {
		r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
	} else if len(r.Problems) == maxProblems {
		r.Problems = append(r.Problems, "there are more problems than these")
	}
}

func (r *Report) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// Check reads the statistics of a server, and about so many keys. supported are Ringraft's commands, with names such as "client|list".
func Check(ctx context.Context, s Server, keys int64, supported []string) (*Report, error) {
	source, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	defer source.close()
	all, err := parseInfo(source.do(ctx, 0, "INFO", "all"))
	if err != nil {
		return nil, err
	}
	r := &Report{Server: "Redis " + all["redis_version"], Sampled: map[string]int64{}, Problems: []string{}, Notes: []string{}}
	if version := all["valkey_version"]; version != "" {
		r.Server = "Valkey " + version
	}
	if all["cluster_enabled"] == "1" {
		r.problem("ringraft migrate cannot follow this server: %v", errRedisCluster)
	}
	r.checkCommands(all, supported)
	r.checkSettings(ctx, source, s.User)
	return r, (&sample{Report: r, source: source}).take(ctx, all, keys)
}

// ofOperators are commands that replicas, Sentinels and tools send. Programs do not depend on them.
const ofOperators = "psync sync replconf replicaof slaveof failover save bgrewriteaof shutdown debug lolwut migrate config acl module latency memory cluster command"

func (r *Report) checkCommands(all info, supported []string) {
	if all["cmdstat_info"] == "" {
		r.note("the server has no statistics of commands, so they were not checked")
	}
	for _, field := range slices.Sorted(maps.Keys(all)) {
		name, counted := strings.CutPrefix(strings.ToLower(field), "cmdstat_")
		container, sub, _ := strings.Cut(name, "|")
		if !counted || all.number(field) == 0 || sub == "help" || slices.Contains(supported, name) {
			continue
		}
		shown := strings.ToUpper(strings.TrimSpace(container + " " + sub))
		if !slices.Contains(strings.Fields(ofOperators), container) {
			r.problem("Ringraft lacks the command %s, which was called %d times", shown, all.number(field))
		} else if name != "psync" {
			r.note("Ringraft lacks %s, which tools have called %d times", shown, all.number(field))
		}
	}
}

func (r *Report) checkSettings(ctx context.Context, source *keyspace, user string) {
	described, _ := redis.Values(source.do(ctx, 0, "COMMAND", "INFO", "psync")) // without an answer, follow finds out
	allowed, err := redis.String(source.do(ctx, 0, "ACL", "DRYRUN", cmp.Or(user, "default"), "psync", "?", -1))
	if len(described) == 1 && described[0] == nil || err == nil && allowed != "OK" {
		r.note("PSYNC is forbidden, so ringraft migrate follow uses SCAN, and needs notify-keyspace-events AE")
	}
	if users, _ := redis.Strings(source.do(ctx, 0, "ACL", "USERS")); len(users) > 1 { // old servers have none
		r.note("users do not move: create %s with ACL SETUSER", strings.Join(users, ", "))
	}
	config, err := redis.StringMap(source.do(ctx, 0, "CONFIG", "GET", "*"))
	if err != nil {
		r.note("settings were not checked: %v", err)
		return
	}
	if policy := config["maxmemory-policy"]; policy != "" {
		r.note("maxmemory-policy is %s, and Ringraft's default evicts strings; set the same with CONFIG SET before the move", policy)
	}
	if events := config["notify-keyspace-events"]; events != "" {
		r.note("notify-keyspace-events is %s; set the same with CONFIG SET after the move", events)
	}
	if config["unixsocket"] != "" {
		r.note("unixsocket is set; clients of Ringraft must use TCP")
	}
	if size := info(config).number("repl-backlog-size"); size < 64<<20 {
		r.note("repl-backlog-size is %d KiB; if more is written while the follower is away, it copies everything again", size>>10)
	}
}

// sample estimates the size of all keys from that of some.
type sample struct {
	*Report
	source       *keyspace
	read         int64 // keys
	theirs, ours int64 // their bytes
}

// largeKey is from how many bytes on a collection is not read: DUMP would block the server.
const largeKey = 32 << 20

func (s *sample) take(ctx context.Context, all info, most int64) error {
	databases := all.databases()
	for _, n := range databases {
		s.Keys += n
	}
	for _, db := range slices.Sorted(maps.Keys(databases)) {
		if db >= database.Count {
			s.problem("database %d has %d keys, and Ringraft has databases 0 to %d", db, databases[db], database.Count-1)
			continue
		}
		share := int64(float64(most) * float64(databases[db]) / float64(s.Keys))
		if err := s.source.scanDatabase(ctx, db, share+keysAtOnce, func(keys []Key) error { return s.add(ctx, keys) }); err != nil {
			return err
		}
	}
	s.Bytes = int64(float64(s.ours) * float64(s.Keys) / float64(max(s.read, 1)))
	if s.read < s.Keys && s.theirs > 0 { // the sample may have missed large keys
		s.Bytes = max(s.Bytes, int64(float64(all.number("used_memory_dataset"))*float64(s.ours)/float64(s.theirs)))
	}
	return nil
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
		if s.judge(key, kind, size) {
			small = append(small, key)
		}
	}
	return s.source.read(ctx, small, func(_ Key, v value) error {
		var refusal error
		err := v(func(p *rdb.Part) error {
			s.ours, refusal = s.ours+cost(p), cmp.Or(refusal, checkPart(p, op.MaxValueLimit))
			return nil
		})
		if err = cmp.Or(err, refusal); err != nil {
			s.problem("%v", err)
		}
		return nil
	})
}

// judge counts a key, and reports whether to read it.
func (s *sample) judge(key Key, kind string, size int64) bool {
	if kind == "none" {
		return false
	}
	s.read, s.theirs = s.read+1, s.theirs+size
	switch s.Sampled[kind]++; {
	case !slices.Contains([]rdb.Type{rdb.String, rdb.List, rdb.Set, rdb.Sorted, rdb.Hash, rdb.Stream}, rdb.Type(kind)):
		if s.Sampled[kind] == 1 {
			s.problem("Ringraft lacks the type %s, as of %v", kind, key)
		}
	case size < largeKey:
		return true
	case kind == string(rdb.String):
		s.problem("%v has about %d MiB, and the limit for a string is %d MiB", key, size>>20, op.MaxValueLimit>>20)
	default:
		s.note("%v has about %d MiB, and was not read; it must fit into one group (max-bytes)", key, size>>20)
	}
	s.ours += size
	return false
}
