package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/gofrs/flock"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/placement"
)

// This file turns the flags of dev into the command lines of its nodes.

func newDevCluster(cmd *console.Invocation) (*devCluster, error) {
	nodes := cmd.Int("nodes", 1, 9)
	base := cmd.Int("base-port", 1, 65535-49)
	resp := respPort(&cmd.Flags)
	sentinel := cmd.Int("sentinel-port", 0, 65535-8)
	clusterPort := cmd.Int("resp-cluster-port", 0, 65535-8)
	clusterRange := cmd.Int("resp-cluster-range", 1, 1024)
	checkDevCopies(&cmd.Flags, nodes)
	shared := sharedDevArgs(&cmd.Flags)
	if cmd.UsageErr != nil {
		return nil, cmd.UsageErr
	}
	cluster := &devCluster{typed: os.Args[0], data: cmd.CLI.String("data"), isCache: cmd.CLI.Bool("cache"), out: cmd.Stdout}
	cluster.lock = flock.New(filepath.Join(cluster.data, "lock"))
	if err := checkDevData(cluster.data, nodes); err != nil {
		return nil, err
	}
	if err := checkStoredCluster(cmd.CLI, cluster.data); err != nil {
		return nil, err
	}
	if err := cluster.addNodes(nodes, base, shared); err != nil {
		return nil, err
	}
	if cmd.CLI.Bool("witness") {
		last := cluster.nodes[nodes-1]
		last.witness = true
		last.args = append(last.args, "--witness", "--memory", devWitnessMemory)
	}
	if cmd.CLI.Bool("secure") {
		if err := cluster.secure(); err != nil {
			return nil, err
		}
	}
	if err := cluster.openToRedis(resp, cmd.CLI.IsSet("resp-port")); err != nil {
		return nil, err
	}
	cluster.openSentinels(sentinel)
	return cluster, cluster.openClusterPorts(clusterPort, clusterRange)
}

// sharedDevArgs returns the flags that all nodes get. Those whose defaults depend on the nodes' ports are passed on only if they are given.
func sharedDevArgs(f *console.Flags) []string {
	args := []string{"--replicas", f.Choice("replicas"), "--stop-with-stdin"}
	for _, flag := range []string{"leader-placement", "slots"} {
		if f.CLI.IsSet(flag) {
			args = append(args, "--"+flag, f.Choice(flag))
		}
	}
	if f.CLI.IsSet("memory-copies") {
		args = append(args, "--memory-copies", strconv.Itoa(f.CLI.Int("memory-copies")))
	}
	for _, flag := range []string{"compress", "cache"} {
		if f.CLI.Bool(flag) {
			args = append(args, "--"+flag)
		}
	}
	if f.CLI.IsSet("groups") {
		args = append(args, "--groups", strconv.Itoa(f.Int("groups", 1, 1024)))
	}
	archive := filepath.Join(f.CLI.String("data"), "archive")
	if f.CLI.Bool("with-archive") {
		args = append(args, "--archive", archive, "--archive-max-bytes", devArchiveBytes)
	} else if !absent(archive) { // an earlier run has turned it on
		args = append(args, "--archive", placement.NoArchive)
	}
	if kind := logKind(f); kind != "" {
		args = append(args, "--log", string(kind))
	}
	return args
}

func (d *devCluster) addNodes(count, basePort int, shared []string) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding the program to start nodes with: %w", err)
	}
	var members []string
	for i := 1; i <= count; i++ {
		id := "n" + strconv.Itoa(i)
		n := &devNode{
			id:      id,
			native:  loopbackAt(basePort + i),
			peer:    loopbackAt(basePort + 10 + i),
			http:    loopbackAt(basePort + 30 + i),
			admin:   loopbackAt(basePort + 40 + i),
			log:     filepath.Join(d.data, id+".log"),
			program: program,
			away:    killedFor,
			say:     d.say,
		}
		members = append(members, id+"="+n.peer)
		d.nodes = append(d.nodes, n)
	}
	for _, n := range d.nodes {
		n.args = append([]string{
			console.ServerCommand, "--id", n.id, "--data", filepath.Join(d.data, n.id),
			"--native", n.native, "--peer", n.peer, "--http", n.http, "--admin", n.admin, "--init", strings.Join(members, ","),
		}, shared...)
	}
	return nil
}
