package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/shard"
)

// The verbs for groups that have lost their majority for good.

func (con *console) recoverCommand() *cli.Command {
	return &cli.Command{
		Name:  "recover",
		Usage: "recover a cluster that has lost most nodes",
		Description: `For a cluster whose meta group has lost its majority: ringraft cluster status says so. If the
nodes can be started again, do that instead: then nothing is lost.

Stop the node that has the newest data, and run this on its data directory. It prints what is
there, and asks before it changes anything. Then start the node, and new ones with --join.

The cluster drops all nodes that you do not name. Writes that only they had are lost, so transactions
over several groups may be torn. If the nodes come back, they are refused. --others names other nodes that still have their data: start them afterwards. For
groups of which only they have a replica, run ringraft cluster recover.

Examples:
  ringraft recover --id n1 --data /var/lib/ringraft/n1`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "id", Usage: "the node's `ID`"},
			&cli.StringFlag{Name: "data", Usage: "`DIR` with the data of the node, which must not run"},
			&cli.StringFlag{Name: "others", Aliases: []string{"with"}, Usage: "other `NODES` that are left, separated by commas", DefaultText: "none"},
		},
		Action: con.command(0, 0, recoverCluster),
	}
}

func recoverCluster(ctx context.Context, cmd *command, _ []string) error {
	id, data := cmd.c.String("id"), cmd.c.String("data")
	if id == "" || data == "" {
		return usagef("--id and --data are needed")
	}
	return server.Recover(id, data, list(cmd.c.String("others")), func(r shard.Recovery) error {
		for _, n := range r.Map.Nodes {
			if n.State == "lost" {
				cmd.note("%s is declared lost", n.ID)
			}
		}
		for _, g := range r.Revived {
			cmd.note("group %d recovers from here, %s; later writes are lost", g.Group, asItWas(lastWrite(g.Until)))
		}
		for _, g := range r.Lost {
			cmd.note("group %d is lost: no node that is left has a replica", g)
		}
		cmd.warnOfRecovery(r.Map)
		return cmd.confirm(ctx, id)
	})
}

func (con *console) clusterRecoverCommand() *cli.Command {
	return &cli.Command{
		Name:      "recover",
		Usage:     "recover a group that has lost most replicas",
		ArgsUsage: "[GROUP…]",
		Description: `Without GROUP, lists the groups that have lost their majority, and their remaining replicas. If the
lost nodes can be started again, do that instead: then nothing is lost.

With GROUP, asks for confirmation, and restarts the group from the most complete replica that answers. Writes that only the other replicas had are lost, so transactions over several groups may be torn. If those replicas come back, their data is deleted. If the meta group has no majority, see
ringraft recover.

Examples:
  ringraft cluster recover
  ringraft cluster recover 3`,
		Flags: clientFlags(),
		Action: con.connected(0, placement.MaxGroups, func(ctx context.Context, cmd *command, args []string) error {
			m, left, err := cmd.minorities(ctx)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return cmd.showMinorities(left)
			}
			chosen := make([]minority, len(args))
			for i, group := range args {
				at := slices.IndexFunc(left, func(m minority) bool { return fmt.Sprint(m.Group) == group })
				if at < 0 {
					return usagef("group %s has not lost its majority, or none of its replicas answers", quoted(group))
				}
				chosen[i] = left[at]
				cmd.note("%s; later writes are lost", left[at])
			}
			cmd.warnOfRecovery(m)
			if err := cmd.confirm(ctx, strings.Join(args, " ")); err != nil {
				return err
			}
			for _, m := range chosen {
				if err := cmd.client.Recover(ctx, m.Group, m.Node); err != nil {
					return fmt.Errorf("group %d: %w", m.Group, err)
				}
			}
			return nil
		}),
	}
}

// minority is the replica that is furthest of a group without a majority.
type minority struct {
	Group  uint64   `json:"group"`
	Node   string   `json:"node"`
	Until  string   `json:"until"`            // the time of its last write, in UTC; "" if it has none
	Silent []string `json:"silent,omitempty"` // nodes whose replicas do not answer or still start: they may have more
}

func (m minority) String() string {
	s := fmt.Sprintf("group %d can recover from %s, %s", m.Group, m.Node, asItWas(m.Until))
	if len(m.Silent) > 0 {
		s += " (no answer from " + shorten(m.Silent) + ")"
	}
	return s
}

// lastWrite returns the time of a replica's last write for people, or "" if it has none.
func lastWrite(t time.Time) string {
	if t.UnixMilli() == 0 {
		return ""
	}
	return t.UTC().Format(time.DateTime)
}

func asItWas(lastWrite string) string {
	if lastWrite == "" {
		return "without any write"
	}
	return "as it was at " + lastWrite + " UTC"
}

// warnOfRecovery says what a recovery can do besides losing writes.
func (cmd *command) warnOfRecovery(m placement.Map) {
	if len(m.Groups) > 1 {
		cmd.note("transactions over several groups may be torn: one group can keep its part while another one loses it. " +
			"Check such data afterwards, or restore a backup")
	}
	cmd.warnOfRepeatedIDs(m)
}

// warnOfRepeatedIDs is for a restore or a recovery.
func (cmd *command) warnOfRepeatedIDs(m placement.Map) {
	if m.FeatureLevel < op.FreshIDs {
		cmd.note("new events can get the ids of lost ones, because the cluster is at feature level %d; ringraft cluster upgrade prevents that", m.FeatureLevel)
	}
}

func (cmd *command) showMinorities(left []minority) error {
	if len(left) == 0 {
		return cmd.show(left, "no group has lost its majority")
	}
	for _, m := range left {
		if err := cmd.show(m, m); err != nil {
			return err
		}
	}
	return nil
}

// minorities returns the groups that have lost their majority, and of which there is a replica.
func (cmd *command) minorities(ctx context.Context) (m placement.Map, left []minority, err error) {
	m, answers, err := survey(ctx, cmd.client)
	if err != nil {
		return m, nil, fmt.Errorf("asking for the status: %w", err)
	}
	for _, g := range m.Groups {
		if best, lost := minorityOf(g, answers); lost {
			left = append(left, best)
		}
	}
	return m, left, nil
}

// minorityOf returns the most complete replica of a group, and whether the group needs it.
func minorityOf(g placement.Group, answers []op.NodeStatus) (m minority, lost bool) {
	var best op.LastEntry
	serving := 0
	for _, a := range answers {
		if _, member := g.Member(a.Node); !member {
			continue
		}
		var r op.ReplicaStatus
		if at := slices.IndexFunc(a.Replicas, func(r op.ReplicaStatus) bool { return r.Group == g.ID }); at >= 0 {
			r = a.Replicas[at]
		}
		if !slices.Contains([]string{"", "quarantined", "reader", "outdated"}, r.Role) {
			serving++
		}
		last := cmp.Or(r.Last, op.LastEntry{Term: r.Term, Index: r.Applied, Time: r.Time}) // it still knows a leader, or runs an older version
		switch {
		case a.State == "down" || r.Role == "starting":
			m.Silent = append(m.Silent, a.Node)
		case r.Role == "" || r.Role == "quarantined":
		case m.Node == "" || cmp.Or(cmp.Compare(last.Term, best.Term), cmp.Compare(last.Index, best.Index)) > 0: // as in an election
			m.Node, m.Until, best = a.Node, lastWrite(time.UnixMilli(last.Time)), last
		}
	}
	m.Group = g.ID
	return m, m.Node != "" && 2*serving <= len(g.Replicas)
}

// confirm asks a person to type a word.
func (cmd *command) confirm(ctx context.Context, word string) error {
	if cmd.c.String("confirm") == word {
		return nil
	}
	fmt.Fprintf(cmd.err, "This cannot be undone. Type %s to continue: ", word)
	typed := make(chan string, 1)
	go func() { // a read cannot be interrupted, so this may last until the process ends
		line, _ := bufio.NewReader(cmd.in).ReadString('\n') // an error comes with a shorter line
		typed <- line
	}()
	select {
	case <-ctx.Done():
		return usagef("nothing was changed: interrupted")
	case line := <-typed:
		if strings.TrimSpace(line) != word {
			return usagef("nothing was changed: the answer is not %s", word)
		}
		return nil
	}
}
