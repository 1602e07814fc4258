package admin

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

func clusterUpgradeCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "upgrade",
		Usage: "enable the features of a new version",
		Description: `Raises the feature level of the cluster to the newest that all nodes support, and prints it.
Every node must answer.

This cannot be undone: older versions no longer start. Until the upgrade, any node can be
downgraded.

A cluster in which nobody has chosen maxmemory-policy must do so first, or with the flag.
Other changes that can harm this cluster's programs must be named with --accept.

Exit codes: 2 the level would not rise or a choice is missing, 5 a node does not answer.

Examples:
  ringraft cluster upgrade-check
  ringraft cluster upgrade`,
		Flags: append(console.ClientFlags(),
			&cli.StringFlag{Name: "maxmemory-policy", Usage: "the cluster's `POLICY` from now on, such as noeviction or allkeys-lru"},
			&cli.StringFlag{Name: "accept", Usage: "`NAME,…` of the changes of upgrade-check that you are ready for"},
		),
		Action: con.ConnectedAction(0, 0, upgrade),
	}
}

func upgrade(ctx context.Context, cmd *console.Invocation, _ []string) error {
	m, nodes, err := Survey(ctx, cmd.Client)
	if err != nil {
		return fmt.Errorf("fetching the cluster's status: %w", err)
	}
	policy := cmd.CLI.String("maxmemory-policy")
	if policy == "" && m.Settings.EvictsUnasked() {
		return console.Usagef("nobody has chosen what a full cluster evicts: add --maxmemory-policy with noeviction for a store, " +
			"allkeys-lru for a cache, or volatile-allstrings-lru to change nothing")
	}
	if _, err := m.WithSetting("maxmemory-policy", policy); err != nil && policy != "" {
		return console.Usagef("--%w", err)
	}
	if open := unaccepted(upgradeChanges(ctx, cmd.Client, m, nodes), strings.Split(cmd.CLI.String("accept"), ",")); len(open) > 0 {
		return console.Usagef("the upgrade can harm programs of this cluster: %s. See ringraft cluster upgrade-check, and then add %s",
			open[0].Text, acceptFlag(open))
	}
	level, err := direct.Of(cmd.Client).Upgrade(ctx)
	if err != nil {
		return fmt.Errorf("upgrading the cluster: %w", err)
	}
	if policy != "" { // the oldest levels lack the setting
		if err := direct.Of(cmd.Client).SetConfig(ctx, "maxmemory-policy", policy); err != nil {
			return fmt.Errorf("the feature level is %d, but the policy may be unchanged; run %s: %w", level, policyRemedy, err)
		}
	}
	return cmd.Show(map[string]uint64{"feature_level": level}, fmt.Sprintf("feature level %d", level))
}

func clusterUpgradeCheckCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "upgrade-check",
		Usage: "check whether an upgrade is possible",
		Description: `Changes nothing. The first line says what to do next. The level of a node is the newest
that its version supports.

Run the new program's check before you update any node. It lists what will change for
this cluster, and what to do about it.

JSON: {"summary","ready","feature_level","nodes":[{"id","state","version","feature_level"}],
"changes":[{"name","text","remedy","blocks"}]}.

Examples:
  ringraft cluster upgrade-check`,
		Flags:  console.ClientFlags(),
		Action: con.ConnectedAction(0, 0, checkUpgrade),
	}
}

const nothingToDo = "nothing to do"

// upgradeDocument is what cluster upgrade-check prints in JSON.
type upgradeDocument struct {
	Summary string          `json:"summary"`
	Ready   bool            `json:"ready"`         // cluster upgrade would be done
	Level   uint64          `json:"feature_level"` // of the cluster
	Nodes   []nodeVersion   `json:"nodes"`
	Changes []upgradeChange `json:"changes,omitempty"`
}

type nodeVersion struct {
	ID      string `json:"id"`
	State   string `json:"state"`
	Version string `json:"version,omitempty"`       // "" if the node does not answer
	Level   uint64 `json:"feature_level,omitempty"` // the newest that the node knows
}

func checkUpgrade(ctx context.Context, cmd *console.Invocation, _ []string) error {
	m, nodes, err := Survey(ctx, cmd.Client)
	if err != nil {
		return fmt.Errorf("fetching the nodes' versions: %w", err)
	}
	doc := newUpgradeDocument(m, nodes)
	doc.Changes = upgradeChanges(ctx, cmd.Client, m, nodes)
	if open := unaccepted(doc.Changes, nil); len(open) > 0 {
		doc.Ready = false
		doc.Summary = strings.Replace(doc.Summary, "cluster upgrade", "cluster upgrade "+acceptFlag(open), 1)
	}
	if len(doc.Changes) > 0 {
		doc.Summary = strings.Replace(doc.Summary, nothingToDo, "see the changes below before you update them", 1)
	}
	if cmd.JSON {
		return cmd.PrintJSON(doc)
	}
	fmt.Fprintf(cmd.Stdout, "%s\n\n", doc.Summary)
	t := console.NewTable(cmd.Stdout)
	fmt.Fprintln(t, "NODE\tSTATE\tVERSION\tLEVEL")
	for _, n := range doc.Nodes {
		fmt.Fprintf(t, "%s\t%s\t%s\t%d\n", n.ID, n.State, n.Version, n.Level)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, change := range doc.Changes {
		fmt.Fprintf(cmd.Stdout, "\n%s: %s\n  %s\n", change.Name, change.Text, change.Remedy)
	}
	return nil
}

func newUpgradeDocument(m placement.Map, nodes []clusterop.NodeStatus) upgradeDocument {
	doc := upgradeDocument{Level: m.FeatureLevel}
	var silent, old []string
	newest, common := m.FeatureLevel, uint64(math.MaxUint64) // that some node knows, and that all know
	for _, n := range nodes {
		v := nodeVersion{ID: n.Node, State: n.State, Version: n.Version, Level: n.Features}
		if n.State == down {
			silent = append(silent, n.Node)
		} else {
			newest, common = max(newest, v.Level), min(common, v.Level)
			if v.Level <= m.FeatureLevel {
				old = append(old, n.Node)
			}
		}
		doc.Nodes = append(doc.Nodes, v)
	}
	doc.Summary = fmt.Sprintf("feature level %d: ", m.FeatureLevel)
	switch {
	case len(silent) > 0:
		doc.Summary += "start " + strings.Join(silent, ", ") + ", whose version is not known"
	case newest == m.FeatureLevel:
		doc.Summary += "the newest that the nodes support, " + nothingToDo
	case len(old) > 0:
		doc.Summary += "update " + strings.Join(old, ", ") + " to the version of the others"
	case m.Settings.EvictsUnasked():
		doc.Summary += fmt.Sprintf("all nodes support level %d; ringraft cluster upgrade --maxmemory-policy POLICY raises it, and this cannot be undone", common)
	default:
		doc.Ready = true
		doc.Summary += fmt.Sprintf("all nodes support level %d; ringraft cluster upgrade raises it, and this cannot be undone", common)
	}
	return doc
}
