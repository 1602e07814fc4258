package server

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/transport/caller"
)

// flagCase is a setting with a flag, and four of its values.
type flagCase struct {
	name   string
	values []string
	flag   func(c *Config, value string)
}

func flagCases(t *testing.T) []flagCase {
	var keys, folders []string
	for range 4 {
		//lint:ignore SA1019 archive keygen makes such keys
		identity, err := age.GenerateX25519Identity()
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, identity.Recipient().String())
		folders = append(folders, t.TempDir())
	}
	sizes := []string{"40MiB", "50MiB", "60MiB", "70MiB"}
	return []flagCase{
		{"requirepass", []string{"january", "february", "march", "april"}, func(c *Config, v string) { c.RequirePass = v }},
		{"maxmemory", sizes, func(c *Config, v string) { c.MaxMemory, _ = placement.ParseSize(v) }},
		{"maxmemory-policy", []string{"noeviction", "allkeys-lru", "volatile-allstrings-lru", "allkeys-lfu"}, func(c *Config, v string) { c.MaxMemoryPolicy = v }},
		{"databases", []string{"20", "30", "16", "40"}, func(c *Config, v string) { c.Databases, _ = strconv.Atoi(v) }},
		{"archive", folders, func(c *Config, v string) { c.Archive = v }},
		{"archive-keep", []string{"1h", "2h", "3h", "4h"}, func(c *Config, v string) { c.ArchiveKeep, _ = time.ParseDuration(v) }},
		{"archive-max-bytes", sizes, func(c *Config, v string) { c.ArchiveMaxBytes, _ = placement.ParseSize(v) }},
		{"archive-recipient", keys, func(c *Config, v string) { c.ArchiveRecipient = []string{v} }},
	}
}

func latestOf(t *testing.T, n *Node) replaced.Cluster {
	t.Helper()
	soon(t, n, n.shard.Starting)
	cluster, err := replaced.Configure(n.shard.Configure).Latest(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return cluster
}

func (f flagCase) set(t *testing.T, n *Node, value string) {
	t.Helper()
	var change op.Op = clusterop.SetConfig{Name: f.name, Value: value}
	if f.name == "requirepass" {
		change = clusterop.SetUser{Account: (&Config{RequirePass: value}).withPassword(access.Account{}), Revoke: true}
	}
	soon(t, n, func() error {
		res := n.caller.Do(t.Context(), change, caller.Options{User: access.System})
		if res.Err != nil {
			return res.Err
		}
		return nil
	})
}

func (f flagCase) has(t *testing.T, n *Node, value string) bool {
	t.Helper()
	cluster := latestOf(t, n)
	if f.name == "requirepass" {
		return cluster.HasPassword(defaultUser, replaced.PlainPassword(value, n.shard.Users().Verifiers()))
	}
	next, err := cluster.Map.WithSetting(f.name, value)
	return err == nil && next.Epoch == cluster.Map.Epoch
}

// startAndApply starts a stopped node, and returns when it has dealt with its flags.
func startAndApply(t *testing.T, c *Local, stopped *localNode) {
	t.Helper()
	if err := stopped.open(c.fabric); err != nil {
		t.Fatal(err)
	}
	n := stopped.node
	n.running.Go(n.run)
	timeout := time.AfterFunc(localPatience, func() { n.end(errors.New("a flag still waits for its turn")) })
	defer timeout.Stop()
	if err := cmp.Or(n.applyArchiveFlags(), n.applyFlags(false)); err != nil {
		t.Fatal(err)
	}
}

// In these histories, "set" changes the setting, "flag" edits the last node's flag, and "want" restarts that node.
var flagHistories = map[string]string{
	"a restart at each step": "set 1, want 1, flag 1, want 1, set 2, want 2, flag 2, want 2",
	"changed twice":          "set 1, flag 1, set 2, want 2, want 2",
	"changed and back":       "set 1, flag 1, set 0, want 0",
	"the flag lags":          "set 1, set 2, want 2, flag 1, want 2",
	"a new value":            "set 1, flag 3, want 3",
	"a rollback":             "flag 1, want 1, flag 0, want 0",
}

func TestAnOldFlagUndoesNoChange(t *testing.T) {
	t.Parallel()
	for name, history := range flagHistories {
		for _, f := range flagCases(t) {
			t.Run(f.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				f.replay(t, NewLocal(t, LocalConfig{Groups: 1}), history)
			})
		}
	}
}

func TestTheFlagCompressAppliesWhenItChanges(t *testing.T) {
	t.Parallel()
	compress := flagCase{"compress", []string{"off", "on"}, func(c *Config, v string) { c.Compress = v == "on" }}
	for name, history := range map[string]string{
		"added and removed":      "flag 1, want 1, flag 0, want 0",
		"never given":            "set 1, want 1",
		"turned off by an admin": "flag 1, want 1, set 0, want 0, want 0",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			compress.replay(t, NewLocal(t, LocalConfig{Groups: 1}), history)
		})
	}
}

func TestAnOldFlagUndoesNoChangeThatItsNodeHasMissed(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, f := range flagCases(t) {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			f.replay(t, NewLocal(t, LocalConfig{Nodes: 3, Groups: 1}), "stop 0, set 1, flag 1, set 2, delay 40, want 2")
		})
	}
}

func (f flagCase) replay(t *testing.T, c *Local, history string) {
	last := c.nodes[len(c.nodes)-1]
	for i, step := range strings.Split("flag 0, want 0, "+history, ", ") {
		verb, digits, _ := strings.Cut(step, " ")
		number, _ := strconv.Atoi(digits)
		switch verb {
		case "set":
			f.set(t, c.nodes[0].node, f.values[number])
		case "flag":
			f.flag(&last.cfg, f.values[number])
		case "stop":
			c.Stop(last.cfg.ID)
		case "delay":
			c.fabric.SetNodeDelay(last.cfg.ID, time.Duration(number)*time.Millisecond)
		case "want":
			c.Stop(last.cfg.ID)
			startAndApply(t, c, last)
			if !f.has(t, c.nodes[0].node, f.values[number]) {
				t.Fatalf("step %d: the cluster does not have %s", i, f.values[number])
			}
		}
	}
}

// A founder applies its flags while clients are served. The first map may have the flag, or be that of a founder without it.
func TestAFounderUndoesNoChangeOfTheFirstMoments(t *testing.T) {
	t.Parallel()
	resets := map[string]string{"maxmemory": "0", "databases": "16"}
	for _, inFirstMap := range []bool{true, false} {
		for _, f := range flagCases(t) {
			t.Run(fmt.Sprint(f.name, "/", inFirstMap), func(t *testing.T) {
				t.Parallel()
				cfg := Config{Groups: 1}
				if inFirstMap {
					f.flag(&cfg, f.values[0])
				}
				n, err := open(cfg, parts{})
				if err != nil {
					t.Fatal(err)
				}
				defer n.Close()
				f.flag(&n.cfg, f.values[0])
				n.archiveFlags, _ = n.cfg.archiveFlags()
				n.running.Go(n.run)
				chosen := cmp.Or(resets[f.name], f.values[2])
				f.set(t, n, chosen)
				err = cmp.Or(n.applyFlags(true), n.applyArchiveFlags())
				if err != nil || !f.has(t, n, chosen) {
					t.Errorf("the cluster has lost %s: %v", chosen, err)
				}
			})
		}
	}
}

func TestAFlagIsDecidedAgainAfterAChangeInBetween(t *testing.T) {
	t.Parallel()
	n := NewLocal(t, LocalConfig{Groups: 1}).nodes[0].node
	databases := flagCase{name: "databases"}
	decisions := 0
	_, err := n.shard.Configure(t.Context(), func(replaced.Cluster) op.Op {
		decisions++
		if decisions > 1 {
			return nil
		}
		databases.set(t, n, "16")
		return clusterop.SetConfig{Name: "databases", Value: "20"}
	})
	if err != nil || !databases.has(t, n, "16") {
		t.Errorf("the flag has replaced a later change, after %d decisions: %v", decisions, err)
	}
}

func TestNoFlagBringsBackAPasswordThatAClientHasRevoked(t *testing.T) {
	t.Parallel()
	c := NewLocal(t, LocalConfig{Groups: 1})
	for _, start := range []struct{ flag, lines, want string }{
		{"january", "AUTH january\nCONFIG SET requirepass february", "+OK +OK +OK"},
		{"february", "AUTH february", "+OK +OK"},
		{"january", "AUTH february\nAUTH january", "+OK -WRONGPASS"},
	} {
		c.Stop("n1")
		c.nodes[0].cfg.RequirePass = start.flag
		startAndApply(t, c, c.nodes[0])
		if err := replies(t, c.Redis()[0], start.lines, start.want); err != nil {
			t.Error(err)
		}
	}
}

func TestASavedMapLetsNobodyInWhileThePeersAreLate(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := NewLocal(t, LocalConfig{Nodes: 3, Groups: 1})
	flagCases(t)[0].replay(t, c, "want 0, stop 0, set 1")
	c.fabric.Isolate("n3")
	c.Start("n3")
	conn := sayTo(t, c.Redis()[2], "AUTH january")
	defer conn.Close()
	late := time.AfterFunc(time.Second, c.fabric.HealAll)
	defer late.Stop()
	reply, err := bufio.NewReader(conn).ReadString('\n')
	if !strings.HasPrefix(reply, "-WRONGPASS") {
		t.Errorf("got %q and %v, want WRONGPASS", reply, err)
	}
}
