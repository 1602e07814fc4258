package admin

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/bytesize"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/census"
	"github.com/ringraft/ringraft/rule"
)

func ruleCommand(con *console.Console) *cli.Command {
	flags := func(more ...cli.Flag) []cli.Flag {
		return console.WithClientFlags(append(more,
			&cli.StringFlag{Name: "db", Usage: "the Redis database `N` of the prefix; without a prefix, all of it"},
			&cli.BoolFlag{Name: "force", Usage: "go ahead even if existing keys exceed a quota"},
		)...)
	}
	return &cli.Command{
		Name:  "rule",
		Usage: "give a key prefix its own eviction policy and quota",
		Description: `A key follows the rule with the longest matching prefix in its database. Other keys follow the
setting maxmemory-policy. A cluster can have a rule for each database, and 256 for prefixes.

Examples:
  ringraft rule set cache: --evict lru --max-bytes 64MiB
  ringraft rule set bull: --evict never --no-flush
  ringraft rule list`,
		Subcommands: []*cli.Command{
			{
				Name: "set", Usage: "add or change a rule", ArgsUsage: "[PREFIX]",
				Description: `The rule also applies to existing keys. Options that you leave out keep their values.
A prefix at its quota evicts its own keys. If it cannot, its writes fail with OOM.
Only --compress leaves existing values as they are, until they are written again.

Examples:
  ringraft rule set cache: --evict lru --max-bytes 64MiB
  ringraft rule set --db 2 --evict never --no-flush
  ringraft rule set --db 200 --evict lru --max-bytes 64MiB
  ringraft rule set jobs: --redelivery
  ringraft rule set cache: --compress
  ringraft rule set cache: --compress=false
  ringraft rule set bull: --no-flush=false`,
				Flags: flags(
					&cli.StringFlag{Name: "evict", Usage: "`POLICY`: lru, lfu, ttl, never, default, or a value of maxmemory-policy"},
					&cli.StringFlag{Name: "max-bytes", Usage: "the quota, a `SIZE` such as 4GiB, or 0 for none"},
					&cli.BoolFlag{Name: "no-flush", Usage: "keep the keys in FLUSHALL and FLUSHDB"},
					&cli.BoolFlag{Name: "no-redelivery", Usage: "never put a popped element back, not even that of a blocking pop whose reply is lost"},
					&cli.BoolFlag{Name: "redelivery", Usage: "also put the element of a pop back that does not block, if its reply may be lost. It needs feature level 61"},
					&cli.BoolFlag{Name: "compress", Usage: "store strings compressed; quotas then count the compressed bytes"},
				),
				Action: con.Action(0, 1, setRule),
			},
			{
				Name: "list", Usage: "show the rules and their usage",
				Description: `The last row has the keys without a rule. Hits, misses and evictions count from the start of each node.
COMPRESS is yes if the rule or the setting compress says so. RATIO is the plain bytes divided by the stored BYTES.
REDELIVERY says which pops come back if their reply may be lost: all, blocking or no.

JSON: {"prefix","database","default","evict","max_bytes","no_flush","no_redelivery","redelivery","compress",
"ratio","keys","bytes","saved","hits","misses","evicted"} for each row.

Examples:
  ringraft rule list`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(0, 0, listRules),
			},
			{
				Name: "remove", Usage: "remove a rule, and keep its keys", ArgsUsage: "[PREFIX]",
				Description: `The keys then follow the rule with the next shorter prefix, or maxmemory-policy.

Examples:
  ringraft rule remove cache:`,
				Flags: flags(), Action: con.Action(0, 1, removeRule),
			},
		},
	}
}

// rulePrefix returns the prefix that the argument and --db name.
func rulePrefix(cmd *console.Invocation, args []string) string {
	prefix := strings.Join(args, "")
	if !cmd.CLI.IsSet("db") {
		if prefix == "" {
			cmd.Reject(console.Usagef("name a PREFIX, or a database with --db"))
		}
		return prefix
	}
	db := cmd.ParseInt("--db", cmd.CLI.String("db"))
	if db < 0 || db >= int64(database.Count) {
		cmd.Reject(console.Usagef("--db is %d; it must be between 0 and %d", db, database.Count-1))
	}
	return string(database.Prefix(int(db))) + prefix
}

// withRuleFlags returns r with the options that the command line has.
func withRuleFlags(cmd *console.Invocation, r rule.Rule) rule.Rule {
	if evict := cmd.CLI.String("evict"); evict == "default" {
		r.Evict = ""
	} else if cmd.CLI.IsSet("evict") {
		policy, err := rule.ParsePolicy(evict)
		if r.Evict = policy.String(); err != nil {
			cmd.Reject(console.Usagef("--evict: %w, or lru, lfu, ttl, never, default", err))
		}
	}
	if cmd.CLI.IsSet("max-bytes") {
		r.MaxBytes = cmd.Size("max-bytes")
	}
	if cmd.CLI.IsSet("no-flush") {
		r.NoFlush = cmd.CLI.Bool("no-flush")
	}
	if cmd.CLI.IsSet("no-redelivery") {
		r.NoRedelivery = cmd.CLI.Bool("no-redelivery")
		r.Redelivery = r.Redelivery && !r.NoRedelivery
	}
	if cmd.CLI.IsSet("redelivery") {
		r.Redelivery = cmd.CLI.Bool("redelivery")
		r.NoRedelivery = r.NoRedelivery && !r.Redelivery
	}
	if cmd.CLI.Bool("redelivery") && cmd.CLI.Bool("no-redelivery") {
		cmd.Reject(console.Usagef("both --redelivery and --no-redelivery are given; leave one of them out"))
	}
	if cmd.CLI.IsSet("compress") {
		r.Compress = cmd.CLI.Bool("compress")
	}
	return r
}

func setRule(ctx context.Context, cmd *console.Invocation, args []string) error {
	r, force := withRuleFlags(cmd, rule.Rule{Prefix: rulePrefix(cmd, args)}), cmd.CLI.Bool("force")
	if strings.HasSuffix(r.Prefix, "*") && !force {
		cmd.Reject(console.Usagef("PREFIX is not a pattern: leave out the *, or use --force if your keys contain it"))
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	m, err := cmd.Client.Map(ctx)
	old, known := m.Rule(r.Prefix)
	if !known {
		old = protectionsOf(m.Rules, r.Prefix)
	}
	unprotected := r
	r = withRuleFlags(cmd, old)
	if err == nil {
		err = cmd.Client.SetRule(ctx, r, force)
	}
	if err != nil {
		return fmt.Errorf("setting the rule for %s: %w", database.Quote(r.Prefix), err)
	}
	cmd.Note("rule for %s: %s", database.Quote(r.Prefix), placement.FormatRule(r))
	if !known && r != unprotected {
		cmd.Note("it keeps the protections of the shorter rule that you did not name; --evict default and options such as --no-flush=false end them")
	}
	if cmd.CLI.IsSet("compress") && !r.Compress && m.Settings.Compress {
		cmd.Note("the setting compress still covers these keys; ringraft cluster config set compress off ends that")
	}
	if db, _ := database.Split([]byte(r.Prefix)); db >= m.Settings.NumDatabases() {
		cmd.Note("clients cannot select database %d yet; run ringraft cluster config set databases %d", db, database.Count)
	}
	return nil
}

// protectionsOf returns a rule for a prefix that protects its keys as the present rules do. It has no other option.
func protectionsOf(rules []rule.Rule, prefix string) rule.Rule {
	i := rulematch.New(rules).Match([]byte(prefix))
	if i == rulematch.None {
		return rule.Rule{Prefix: prefix}
	}
	shorter := rules[i]
	return rule.Rule{Prefix: prefix, Evict: shorter.Evict, NoFlush: shorter.NoFlush, NoRedelivery: shorter.NoRedelivery, Redelivery: shorter.Redelivery}
}

func removeRule(ctx context.Context, cmd *console.Invocation, args []string) error {
	prefix := rulePrefix(cmd, args)
	if err := cmd.Connect(); err != nil {
		return err
	}
	existed, err := cmd.Client.RemoveRule(ctx, prefix, cmd.CLI.Bool("force"))
	if err == nil && !existed {
		err = client.ErrNotFound
	}
	return console.Wrapf(err, "removing the rule for %s", database.Quote(prefix))
}

type ruleDocument struct {
	Prefix       string  `json:"prefix"`
	Database     int     `json:"database"` // of Prefix
	Default      bool    `json:"default"`
	Evict        string  `json:"evict"`
	MaxBytes     int64   `json:"max_bytes"`
	NoFlush      bool    `json:"no_flush"`
	NoRedelivery bool    `json:"no_redelivery"`
	Redelivery   bool    `json:"redelivery"`
	Compress     bool    `json:"compress"` // by the rule or the setting
	Ratio        float64 `json:"ratio"`
	rule.Usage
}

func listRules(ctx context.Context, cmd *console.Invocation, _ []string) error {
	m, nodes, err := Survey(ctx, cmd.Client)
	if err != nil {
		return fmt.Errorf("listing the rules: %w", err)
	}
	if clusterop.ApplyingRules(nodes) {
		cmd.Note("the rules are still being applied to existing keys, so the counts are incomplete")
	}
	all := func(yield func(rule.Status, error) bool) {
		for _, s := range clusterop.RuleStatuses(m.Rules, m.Settings.Policy(), nodes) {
			s.Compress = s.Compress || m.Settings.Compress
			if !yield(s, nil) {
				return
			}
		}
	}
	doc := func(s rule.Status) any {
		db, _ := database.Split([]byte(s.Prefix))
		return ruleDocument{s.Prefix, db, s.Default, s.Evict, s.MaxBytes, s.NoFlush, s.NoRedelivery, s.Redelivery, s.Compress, s.Ratio(), s.Usage}
	}
	err = console.PrintEach(cmd, "listing the rules", all, doc, "PREFIX\tEVICT\tQUOTA\tFLUSH\tKEYS\tBYTES\tHITS\tMISSES\tEVICTED\tREDELIVERY\tCOMPRESS\tRATIO", ruleRow)
	if err != nil {
		return err
	}
	return census.Check(m, nodes)
}

func ruleName(prefix string, isDefault bool) string {
	switch db, name := database.Split([]byte(prefix)); {
	case isDefault:
		return "(no rule)"
	case prefix == "":
		return "(database 0)"
	case db >= database.LowCount:
		return fmt.Sprintf("(database %d)%s", db, console.Escape(string(name)))
	}
	return console.Escape(prefix)
}

func ruleRow(s rule.Status) string {
	prefix, quota, flush := ruleName(s.Prefix, s.Default), "-", "yes"
	if s.MaxBytes != 0 {
		quota = bytesize.Format(s.MaxBytes)
	}
	if s.NoFlush {
		flush = "no"
	}
	redelivery := "blocking"
	switch {
	case s.NoRedelivery:
		redelivery = "no"
	case s.Redelivery:
		redelivery = "all"
	}
	compress := "no"
	if s.Compress {
		compress = "yes"
	}
	ratio := "-"
	if s.Compress || s.Saved != 0 {
		ratio = fmt.Sprintf("%.1f", s.Ratio())
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%d\t%s\t%d\t%d\t%d\t%s\t%s\t%s",
		prefix, s.Evict, quota, flush, s.Keys, bytesize.Format(s.Bytes), s.Hits, s.Misses, s.Evicted, redelivery, compress, ratio)
}
