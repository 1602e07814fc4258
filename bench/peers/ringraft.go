package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

const ringraft = "ringraft"

// startRingraft returns how a cluster of three nodes with so many groups starts. Its
// leaders are spread over the nodes, or all on the first.
func startRingraft(groups int, ledByOne bool) func(context.Context, *lab) (*cluster, error) {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		c, err := l.formNodes(ctx, 3, groups)
		if err != nil || !ledByOne {
			return c, err
		}
		return c, c.gather(ctx, groups)
	}
}

// startFive starts a cluster in which a group has a replica on three of five nodes.
func startFive(ctx context.Context, l *lab) (*cluster, error) { return l.formNodes(ctx, 5, 5) }

func (l *lab) formNodes(ctx context.Context, nodes, groups int) (*cluster, error) {
	addresses, err := freeAddresses(3 * nodes)
	if err != nil {
		return nil, err
	}
	var members []member
	for i := range nodes {
		members = append(members, member{tool: ringraft, native: addresses[i], peer: addresses[nodes+i], resp: addresses[2*nodes+i]})
	}
	return l.form(ctx, groups, members, nil)
}

// startWired does the same with nodes whose network can be cut.
func startWired(groups int) func(context.Context, *lab) (*cluster, error) {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		w, err := l.wire(ctx, 3)
		if err != nil {
			return nil, err
		}
		var members []member
		for i := range 3 {
			tool := ringraft + " in " + w.name(i)
			l.tools[tool] = command{program: "ip", args: []string{"netns", "exec", w.name(i), l.tools[l.system].program}}
			members = append(members, member{tool: tool, native: w.port(i, 7000), peer: w.port(i, 7001)})
		}
		c, err := l.form(ctx, groups, members, nil, "--insecure")
		if err != nil {
			return nil, err
		}
		c.wire = w
		return c, nil
	}
}

// startSecured does what startRingraft does, with certificates.
func startSecured(groups int) func(context.Context, *lab) (*cluster, error) {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		dir, err := l.directory()
		if err != nil {
			return nil, err
		}
		cert := func(args ...string) error {
			args = append([]string{"cert"}, append(args, "--dir", dir)...)
			return runProgram(ctx, strings.Join(args, " "), l.tools[ringraft].program, args...)
		}
		addresses, err := freeAddresses(9)
		if err = errors.Join(err, cert("ca"), cert("user", "bench")); err != nil {
			return nil, err
		}
		var members []member
		for i := range 3 {
			id := "n" + strconv.Itoa(i+1)
			if err := cert("node", id); err != nil {
				return nil, err
			}
			members = append(members, member{
				tool: ringraft, native: addresses[i], peer: addresses[3+i], resp: addresses[6+i], certs: filepath.Join(dir, "node-"+id),
			})
		}
		return l.form(ctx, groups, members, []string{"--certs", filepath.Join(dir, "user-bench")})
	}
}

// startWithUsers does what startRingraft does, and adds a user, who puts the load on.
func startWithUsers(groups int) func(context.Context, *lab) (*cluster, error) {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		c, err := startRingraft(groups, false)(ctx, l)
		if err != nil {
			return nil, err
		}
		secret, err := c.ask(ctx, "user", "add", "bench", "--may", "admin")
		if err != nil {
			return nil, err
		}
		c.env = append(os.Environ(), "RINGRAFT_USER=bench", "RINGRAFT_SECRET="+strings.TrimSpace(string(secret)))
		return c, nil
	}
}

// member is a node to be: the tool that starts it, where it listens, and the directory of its certificates; resp and certs may be "".
type member struct{ tool, native, peer, resp, certs string }

// form starts the nodes with flags, and waits until their leaders are in place. clients are the flags that clients need.
func (l *lab) form(ctx context.Context, groups int, members []member, clients []string, flags ...string) (*cluster, error) {
	var natives, init []string
	for i, m := range members {
		natives = append(natives, m.native)
		init = append(init, fmt.Sprintf("n%d=%s", i+1, m.peer))
	}
	c := &cluster{lab: l, loader: ringraft, loadArgs: append([]string{"bench", "--endpoints", strings.Join(natives, ",")}, clients...)}
	c.peers = members[0].peer + "," + members[1].peer
	for i, m := range members {
		id := "n" + strconv.Itoa(i+1)
		args := []string{"server", "--id", id, "--data", "data", "--native", m.native, "--peer", m.peer,
			"--init", strings.Join(init, ","), "--groups", strconv.Itoa(groups)}
		if m.resp != "" {
			args = append(args, "--resp", m.resp)
			c.resp = append(c.resp, m.resp)
		}
		if m.certs != "" {
			args = append(args, "--certs", m.certs)
		}
		if err := c.start(id, m.tool, append(args, flags...)...); err != nil {
			return nil, err
		}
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
	p, err := c.lab.start(old.name, old.dir, ringraft, old.cmd.Args[1:]...)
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
	Groups  []groupStatus     `json:"groups"`
	Meta    groupStatus       `json:"meta"`
	Changes []json.RawMessage `json:"changes"` // of groups, in progress
}

type groupStatus struct {
	ID       int    `json:"id"`
	Leader   string `json:"leader"`
	Term     int64  `json:"term"`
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

// terms sums up the terms of all groups: it grows by one with each election at least.
func (c *cluster) terms(ctx context.Context) (sum int64, err error) {
	s, err := c.status(ctx)
	if err != nil {
		return 0, err
	}
	sum = s.Meta.Term
	for _, g := range s.Groups {
		sum += g.Term
	}
	return sum, nil
}

// ask runs a verb of the command line on the cluster.
func (c *cluster) ask(ctx context.Context, args ...string) ([]byte, error) {
	args = append(args, c.loadArgs[1:]...) // the endpoints
	cmd := exec.CommandContext(ctx, c.lab.tools[ringraft].program, args...)
	cmd.Env = c.env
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
// leader, and the others follow it.
func (c *cluster) inPlace(ctx context.Context) error {
	s, err := c.status(ctx)
	return errors.Join(err, s.inPlace())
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

// gather hands all groups to the first node.
func (c *cluster) gather(ctx context.Context, groups int) error {
	for g := 1; g <= groups; g++ {
		if err := c.insist(ctx, "cluster", "transfer", strconv.Itoa(g), "--to", c.nodes[0].name); err != nil {
			return err
		}
	}
	return c.await(ctx, c.inPlace)
}
