package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
)

// Ringraft counts as two systems, since its modes have different defaults.
const (
	ringraft   = "ringraft"
	standalone = "standalone"
)

// isRingraft reports whether the system that is being measured is Ringraft, in either mode.
func (l *lab) isRingraft() bool { return l.system == ringraft || l.system == standalone }

// defaultGroups is four in cluster mode without a cluster port. Otherwise it leaves the number of groups to the nodes.
const defaultGroups = 0

// startDefault starts three nodes with no flags but their names, directories and addresses.
func startDefault(ctx context.Context, l *lab) (*cluster, error) {
	return l.formNodes(ctx, 3, defaultGroups)
}

// startGroups starts three nodes with that many groups.
func startGroups(groups int) starter {
	return func(ctx context.Context, l *lab) (*cluster, error) { return l.formNodes(ctx, 3, groups) }
}

func (l *lab) formNodes(ctx context.Context, nodes, groups int, flags ...string) (*cluster, error) {
	ports := []string{"--resp"}
	if l.profiles != "" {
		ports = append(ports, "--admin")
	}
	members, err := newMembers(launcher.Localhost, nodes, ports...)
	if err != nil {
		return nil, err
	}
	if l.system == standalone {
		flags = append(flags, "--resp-mode", "standalone")
	}
	return l.form(ctx, groups, members, flags...)
}

// startWired does the same with nodes whose network can be cut.
func startWired(groups int) starter {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		w, err := l.wire(ctx, 3)
		if err != nil {
			return nil, err
		}
		var members []member
		for i := range 3 {
			tool := ringraft + " in " + w.name(i)
			l.tools[tool] = command{program: "ip", args: []string{"netns", "exec", w.name(i), l.tools[l.nodeTool()].program}}
			members = append(members, member{tool: tool, native: w.port(i, 7000), peer: w.port(i, 7001)})
		}
		c, err := l.form(ctx, groups, members, "--insecure")
		if err != nil {
			return nil, err
		}
		c.wire = w
		return c, nil
	}
}

// member is a node to be: the tool that starts it, where it listens, and its other ports by their flags.
type member struct {
	tool, native, peer string
	ports              map[string]string
}

// newMembers returns nodes on a host of the loopback network, with a port for each of the flags.
func newMembers(host string, nodes int, flags ...string) (members []member, err error) {
	addresses, err := launcher.FreeAddresses(host, nodes*(2+len(flags)))
	for own := range slices.Chunk(addresses, 2+len(flags)) {
		m := member{tool: ringraft, native: own[0], peer: own[1], ports: map[string]string{}}
		for i, flag := range flags {
			m.ports[flag] = own[2+i]
		}
		members = append(members, m)
	}
	return members, err
}

// form starts the nodes with flags, and waits until their leaders are in place.
func (l *lab) form(ctx context.Context, groups int, members []member, flags ...string) (*cluster, error) {
	if groups == defaultGroups && l.system == ringraft && members[0].ports["--resp-cluster"] == "" {
		groups = 4
	}
	var peers, natives, init []string
	for _, m := range members {
		peers = append(peers, m.peer)
	}
	advertised, err := l.delayed(peers...)
	if err != nil {
		return nil, err
	}
	for i, m := range members {
		natives = append(natives, m.native)
		init = append(init, fmt.Sprintf("n%d=%s", i+1, advertised[i]))
	}
	c := &cluster{lab: l, members: members, loader: ringraft, loadArgs: []string{"bench", "--endpoints", strings.Join(natives, ",")}}
	c.peers = members[0].peer + "," + members[len(members)/2].peer
	for i, m := range members {
		id := "n" + strconv.Itoa(i+1)
		args := []string{"server", "--id", id, "--data", "data", "--native", m.native, "--peer", m.peer,
			"--advertise-peer", advertised[i], "--init", strings.Join(init, ",")}
		if groups != defaultGroups {
			args = append(args, "--groups", strconv.Itoa(groups))
		}
		for _, flag := range slices.Sorted(maps.Keys(m.ports)) {
			args = append(args, flag, m.ports[flag])
			switch flag {
			case "--resp", "--resp-cluster":
				c.resp = append(c.resp, m.ports[flag])
			case "--admin":
				c.admin = append(c.admin, m.ports[flag])
			}
		}
		args = append(args, l.security.nodeFlags(id)...)
		if err := c.start(id, m.tool, append(args, flags...)...); err != nil {
			return nil, err
		}
	}
	if len(members) > manyNodes {
		return c, c.awaitWithin(ctx, formWait, formPoll, c.inPlace)
	}
	return c, c.await(ctx, c.inPlace)
}

// restart starts a killed node again, and waits until the leaders stand as they did
// before.
func (c *cluster) restart(ctx context.Context, node int) error {
	if err := c.startAgain(node); err != nil {
		return err
	}
	return c.await(ctx, c.inPlace)
}

func (c *cluster) startAgain(node int) error {
	old := c.nodes[node]
	tool := c.lab.system
	if c.lab.isRingraft() {
		tool = ringraft
	}
	p, err := c.lab.start(old.name, old.dir, tool, old.Cmd.Args[1:]...)
	if err == nil {
		c.nodes[node] = p
	}
	return err
}

// status is what cluster status prints, as far as it is of use here.
type status struct {
	Cluster string            `json:"cluster_id"`
	State   string            `json:"state"`
	Summary string            `json:"summary"`
	Meta    groupStatus       `json:"meta"`
	Groups  []groupStatus     `json:"groups"`
	Changes []json.RawMessage `json:"changes"` // of groups, in progress
}

type groupStatus struct {
	ID       int    `json:"id"`
	Leader   string `json:"leader"`
	Replicas []struct {
		Node string `json:"node"`
		Role string `json:"role"`
		Lag  int64  `json:"lag"`
	} `json:"replicas"`
}

func (c *cluster) status(ctx context.Context) (s status, err error) {
	// The exit code says whether the cluster is healthy; where it is not, there is a document too.
	out, failed := c.ask(ctx, "cluster", "status", "-o", "json")
	if err := json.Unmarshal(out, &s); err != nil || len(s.Groups) == 0 {
		return s, errors.Join(failed, err)
	}
	return s, nil
}

// ask runs a verb of the command line on the cluster.
func (c *cluster) ask(ctx context.Context, args ...string) ([]byte, error) {
	args = append(args, c.loadArgs[1:]...) // the endpoints
	cmd := exec.CommandContext(ctx, c.lab.tools[ringraft].program, args...)
	cmd.Env = c.lab.security.environment()
	return outputOf(strings.Join(args[:2], " "), cmd)
}

// tell is ask for a verb whose output does not matter.
func (c *cluster) tell(ctx context.Context, args ...string) error {
	_, err := c.ask(ctx, args...)
	return err
}

// insist repeats tell until it succeeds.
func (c *cluster) insist(ctx context.Context, args ...string) error {
	return c.await(ctx, func(ctx context.Context) error { return c.tell(ctx, args...) })
}

// inPlace returns nil once every group is led by the first of its replicas, its preferred
// leader, and the others follow it. It updates c.leader.
func (c *cluster) inPlace(ctx context.Context) error {
	s, err := c.status(ctx)
	for i, node := range c.nodes {
		if i == 0 || s.ledBy(node.name) > s.ledBy(c.nodes[c.leader].name) {
			c.leader = i
		}
	}
	if c.lab.system == standalone { // groups follow the master, whichever node that is
		return errors.Join(err, s.atMaster())
	}
	return errors.Join(err, s.inPlace())
}

func (s status) ledBy(node string) (groups int) {
	for _, g := range s.Groups {
		if g.Leader == node {
			groups++
		}
	}
	return groups
}

func (s status) atMaster() error {
	if s.State != "healthy" || s.ledBy(s.Meta.Leader) < len(s.Groups) {
		return fmt.Errorf("the master %q does not lead all groups: %s", s.Meta.Leader, s.Summary)
	}
	return nil
}

func (s status) inPlace() error {
	for _, g := range s.Groups {
		if g.Leader != g.Replicas[0].Node {
			return fmt.Errorf("group %d is led by %q, not by %s", g.ID, g.Leader, g.Replicas[0].Node)
		}
		for _, r := range g.Replicas {
			if r.Role != "leader" && r.Role != "follower" {
				return fmt.Errorf("group %d: the replica on %s is %s", g.ID, r.Node, r.Role)
			}
		}
	}
	return nil
}
