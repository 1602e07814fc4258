package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Node is a server and the command that starts it. Changes take effect at the next start.
type Node struct {
	*Process // the latest; nil before the first start

	ID                 string
	Native, Peer, RESP string // addresses
	Data               string // directory
	LogFile            string // it outlives restarts

	Wrapper []string // a command that becomes the program given to it, such as "ip netns exec NAME"
	Program string
	Args    []string
}

// Nodes prepares a cluster of the nodes n1, n2 and so on. Their data and logs are in dir. The caller starts them.
func Nodes(program, dir, host string, count int, flags ...string) ([]*Node, error) {
	addresses, err := FreeAddresses(host, 3*count)
	if err != nil {
		return nil, err
	}
	var nodes []*Node
	var members []string
	for three := range slices.Chunk(addresses, 3) {
		id := fmt.Sprint("n", len(nodes)+1)
		data := filepath.Join(dir, id)
		nodes = append(nodes, &Node{ID: id, Native: three[0], Peer: three[1], RESP: three[2], Data: data, LogFile: data + ".log", Program: program})
		members = append(members, id+"="+three[1])
	}
	for _, n := range nodes {
		n.Args = append(n.ServerArgs(strings.Join(members, ",")), flags...)
	}
	return nodes, nil
}

// ServerArgs returns the arguments for a node that forms a cluster with these members.
func (n *Node) ServerArgs(members string) []string {
	return []string{"server", "--id", n.ID, "--data", n.Data, "--native", n.Native, "--peer", n.Peer, "--resp", n.RESP, "--init", members, "--stop-with-stdin"}
}

// Start starts a process, and does not wait until it serves.
func (n *Node) Start() error {
	command := slices.Concat(n.Wrapper, []string{n.Program}, n.Args)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = Env()
	// The pipe is for --stop-with-stdin. It closes when the process or this program ends.
	if _, err := cmd.StdinPipe(); err != nil {
		return err
	}
	p, err := Start(cmd, n.LogFile)
	if err == nil {
		n.Process = p
	}
	return err
}

// WholeLog returns what all processes of the node have logged.
func (n *Node) WholeLog() string {
	log, _ := os.ReadFile(n.LogFile) // it is missing before the first start
	return string(log)
}
