package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// Report says what a move would meet.
type Report struct {
	Server   string           `json:"server"`
	Keys     int64            `json:"keys"`
	Sampled  map[string]int64 `json:"sampled"`    // keys by type
	Bytes    int64            `json:"data_bytes"` // of one copy in Ringraft, estimated
	Problems []string         `json:"problems"`   // what would not work
	Notes    []string         `json:"notes"`      // what would be different
	// Sources has each server's share, if there are several.
	Sources []ShardReport `json:"sources,omitempty"`
}

// ShardReport is the size of one server.
type ShardReport struct {
	Source string `json:"source"`
	Server string `json:"server"`
	Keys   int64  `json:"keys"`
	Bytes  int64  `json:"data_bytes"`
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

func newReport() *Report {
	return &Report{Sampled: map[string]int64{}, Problems: []string{}, Notes: []string{}}
}

// merge adds the report of a shard, with a label before each message. It leaves out messages that another shard has had.
func (r *Report) merge(label string, shard *Report) {
	if !slices.Contains(strings.Split(r.Server, ", "), shard.Server) {
		r.Server = strings.TrimPrefix(r.Server+", "+shard.Server, ", ")
	}
	r.Keys += shard.Keys
	r.Bytes += shard.Bytes
	for kind, keys := range shard.Sampled {
		r.Sampled[kind] += keys
	}
	for _, text := range shard.Problems {
		if !slices.Contains(r.Problems, label+text) {
			r.problem("%s%s", label, text)
		}
	}
	for _, text := range shard.Notes {
		if !slices.Contains(r.Notes, label+text) {
			r.note("%s%s", label, text)
		}
	}
}

// checker is a run of [Check]. It gathers the facts that count for all shards together.
type checker struct {
	*Report
	keys      int64      // to read of each shard
	target    *Cluster   // may be nil
	inventory *inventory // nil without a target
	libraries librarySet
	policies  []string
	flushes   int64
}

// Check reads the statistics and libraries of the sources, and about so many keys of each server: all for 0. target is the cluster whose
// memory, rules and settings apply. It may be nil.
func Check(ctx context.Context, sources Sources, keys int64, target *Cluster) (*Report, error) {
	layouts, err := sources.discover(ctx)
	if err != nil {
		return nil, err
	}
	c := &checker{Report: newReport(), keys: keys, target: target, libraries: librarySet{}}
	if target != nil {
		c.inventory = target.newInventory()
	}
	for _, l := range layouts {
		label := ""
		if len(layouts) > 1 {
			label = l.Address + ": "
		}
		for _, s := range l.shards {
			r, err := c.checkShard(ctx, s)
			if err != nil {
				return nil, fmt.Errorf("%s%w", label, err)
			}
			c.merge(label, r)
			c.Sources = append(c.Sources, ShardReport{Source: s.Address, Server: r.Server, Keys: r.Keys, Bytes: r.Bytes})
		}
	}
	if len(c.Sources) == 1 {
		c.Sources = nil
	}
	c.checkLibraries(ctx)
	c.checkPolicy()
	return c.Report, c.checkTarget(ctx)
}

func (c *checker) checkShard(ctx context.Context, s shard) (*Report, error) {
	source, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	defer source.close()
	all, err := parseInfo(source.do(ctx, 0, "INFO", "all"))
	if err != nil {
		return nil, err
	}
	r := newReport()
	r.Server = "Redis " + all["redis_version"]
	if version := all["valkey_version"]; version != "" {
		r.Server = "Valkey " + version
	}
	if err := all.checkLink(); err != nil {
		r.problem("ringraft migrate cannot follow this server: %v", err)
	}
	r.checkCommands(all)
	r.checkReplication(ctx, source, s)
	r.checkSettings(ctx, source)
	texts, err := source.libraries(ctx)
	if err != nil {
		r.problem("the functions cannot be read: %v", err)
	}
	c.libraries.add(s.Address, texts)
	c.policies = append(c.policies, all["maxmemory_policy"])
	c.flushes += all.number("cmdstat_flushall") + all.number("cmdstat_flushdb")
	keys := &sample{Report: r, source: source, scope: s.scope, inventory: c.inventory, cluster: c.limits(), limits: operandLimits()}
	return r, keys.take(ctx, all, c.keys)
}

func (c *checker) limits() op.Limits {
	if c.target == nil {
		return op.Limits{MaxValue: op.MaxValueLimit}
	}
	return c.target.placed.Limits()
}

func (c *checker) checkLibraries(ctx context.Context) {
	for _, err := range checkLibraries(ctx, c.libraries.texts(), c.limits().MaxValue) {
		c.problem("%v", err)
	}
	if err := c.libraries.checkConflicts(ctx); err != nil {
		c.problem("%v", err)
	}
}

func (c *checker) checkPolicy() {
	policy, err := commonPolicy(c.policies, func(text string) { c.note("%s", text) })
	if err != nil {
		c.note("%v", err)
		return
	}
	c.note("the cluster gets the maxmemory-policy %v, unless you have chosen one there", policy)
}

func (c *checker) checkTarget(ctx context.Context) error {
	if c.target == nil {
		c.note("the cluster's memory, rules and settings were not checked; --cluster does that")
		return nil
	}
	c.inventory.Finish()
	if err := c.inventory.Check(nil, false); err != nil {
		c.problem("%v", err)
	}
	doomed, err := c.target.planReset(ctx, scope{})
	if doomed.forbidden != nil {
		c.problem("the cluster is not empty, and %v", doomed.forbidden)
	} else if !doomed.isEmpty() {
		c.problem("the cluster is not empty: ringraft migrate follow needs --replace, which deletes %v", doomed)
	}
	if c.flushes > 0 && slices.ContainsFunc(c.target.placed.Rules, func(r rule.Rule) bool { return r.NoFlush }) {
		c.problem("the server was flushed %d times, and ringraft migrate follow stops at a flush of keys with a no-flush rule; set such rules after the move", c.flushes)
	}
	return err
}

// checkReplication checks that the user can follow by PSYNC, or else by notifications. It sends no PSYNC, which would make the server fork.
func (r *Report) checkReplication(ctx context.Context, source *keyspace, s shard) {
	described, _ := redis.Values(source.do(ctx, 0, "COMMAND", "INFO", "psync")) // without an answer, follow finds out
	missing := len(described) == 1 && described[0] == nil
	verdict, _ := redis.String(source.do(ctx, 0, "ACL", "DRYRUN", cmp.Or(s.User, "default"), "psync", "?", -1))
	_, refusal := source.do(ctx, 0, "REPLCONF", "capa", "eof")
	switch {
	case verdict == "OK" && refusal != nil:
		r.problem("PSYNC is allowed, but REPLCONF is not; allow it, or use ringraft migrate follow --scan")
		return
	case verdict == "OK", verdict == "" && !missing && refusal == nil:
		return
	}
	r.note("PSYNC is forbidden, so ringraft migrate follow uses SCAN, and needs notify-keyspace-events AE")
	events := &notifications{from: s, changes: new(changes)}
	defer events.close()
	if err := events.subscribe(ctx); err != nil {
		r.problem("ringraft migrate follow can use neither PSYNC nor notifications: %v", err)
	}
}

// ofOperators are commands that replicas, Sentinels and tools send. Programs do not depend on them.
const ofOperators = "psync sync replconf replicaof slaveof failover save bgrewriteaof shutdown debug lolwut migrate config acl module latency memory cluster command asking trimslots"

func (r *Report) checkCommands(all info) {
	supported := supportedCommands()
	if all["cmdstat_info"] == "" {
		r.note("the server has no statistics of commands, so they were not checked")
	}
	for _, field := range slices.Sorted(maps.Keys(all)) {
		name, counted := strings.CutPrefix(strings.ToLower(field), "cmdstat_")
		container, sub, _ := strings.Cut(name, "|")
		if !counted || all.number(field) == 0 || sub == "help" || supported[strings.ToUpper(name)] {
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

func (r *Report) checkSettings(ctx context.Context, source *keyspace) {
	if users, _ := redis.Strings(source.do(ctx, 0, "ACL", "USERS")); len(users) > 1 { // old servers have none
		r.note("users do not move: create %s with ACL SETUSER", strings.Join(users, ", "))
	}
	config, err := redis.StringMap(source.do(ctx, 0, "CONFIG", "GET", "*"))
	if err != nil {
		r.note("settings were not checked: %v", err)
		return
	}
	if n := info(config).number("databases"); n > database.LowCount {
		r.note("the server has %d databases; a write beyond the cluster's setting databases stops ringraft migrate follow", n)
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
