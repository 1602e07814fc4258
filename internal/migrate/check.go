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
	"github.com/ringraft/ringraft/rule"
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

// Check reads the statistics of a server, its libraries, and about so many keys: all for 0. target is the cluster whose memory, rules and
// settings apply. It may be nil.
func Check(ctx context.Context, s Server, keys int64, target *Cluster) (*Report, error) {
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
	if err := all.checkLink(); err != nil {
		r.problem("ringraft migrate cannot follow this server: %v", err)
	}
	r.checkCommands(all)
	r.checkReplication(ctx, source, s)
	r.checkPolicy(all)
	r.checkSettings(ctx, source)
	if err := newSample(r, source, target).take(ctx, all, keys); err != nil {
		return nil, err
	}
	if target == nil {
		r.note("the cluster's memory, rules and settings were not checked; --cluster does that")
		return r, nil
	}
	return r, r.checkTarget(ctx, target, all)
}

func (r *Report) checkTarget(ctx context.Context, target *Cluster, all info) error {
	doomed, err := target.planReset(ctx)
	if doomed.forbidden != nil {
		r.problem("the cluster is not empty, and %v", doomed.forbidden)
	} else if !doomed.isEmpty() {
		r.problem("the cluster is not empty: ringraft migrate follow needs --replace, which deletes %v", doomed)
	}
	flushes := all.number("cmdstat_flushall") + all.number("cmdstat_flushdb")
	if flushes > 0 && slices.ContainsFunc(target.placed.Rules, func(r rule.Rule) bool { return r.NoFlush }) {
		r.problem("the server was flushed %d times, and ringraft migrate follow stops at a flush of keys with a no-flush rule; set such rules after the move", flushes)
	}
	return err
}

func (r *Report) checkPolicy(all info) {
	policy, err := policyOf(all)
	if err != nil {
		r.note("%v", err)
		return
	}
	r.note("the cluster gets the maxmemory-policy %v, unless you have chosen one there", policy)
}

// checkReplication checks that the user can follow by PSYNC, or else by notifications. It sends no PSYNC, which would make the server fork.
func (r *Report) checkReplication(ctx context.Context, source *keyspace, s Server) {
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
const ofOperators = "psync sync replconf replicaof slaveof failover save bgrewriteaof shutdown debug lolwut migrate config acl module latency memory cluster command"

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
	if n := info(config).number("databases"); n > int64(database.Count) {
		r.note("the server has %d databases; a write beyond database %d stops ringraft migrate follow", n, database.Count-1)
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
