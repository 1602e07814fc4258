package recovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/bytesize"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/headroom"
)

// This file finds out how much memory undo and history may take. They often run in the container of a node, which must not be killed.

// lookupTimeout bounds the search for the addresses of all nodes.
const lookupTimeout = 2 * time.Second

func memoryFlag() cli.Flag {
	return &cli.StringFlag{Name: "memory", Usage: "`SIZE` of the memory that this command may use", DefaultText: "what is free beside the node"}
}

// freeMemory is what a command may take, besides what it has. The zero value has no bound.
type freeMemory struct {
	bytes  int64
	source string // for an error
}

// memoryOf reads --memory.
func memoryOf(cmd *console.Invocation) freeMemory {
	if !cmd.CLI.IsSet("memory") {
		return freeMemory{}
	}
	size := cmd.Size("memory")
	return freeMemory{size - headroom.Resident(), "--memory allows " + bytesize.Format(size)}
}

// orMeasured returns what is free in the machine, in the container, and within the --memory of the nodes here, unless f has a bound.
func (f freeMemory) orMeasured(ctx context.Context, c *client.Client) freeMemory {
	if f.source != "" {
		return f
	}
	bytes, known := sizing.Free(os.DirFS("/"))
	if known {
		f = freeMemory{bytes, bytesize.Format(bytes) + " are free here"}
	}
	if c == nil {
		return f
	}
	m, nodes, err := admin.Survey(ctx, c)
	if err != nil {
		return f // the command reports it if it needs the cluster
	}
	beside := freeBeside(localNodes(ctx, m, nodes), headroom.Resident())
	if beside.source != "" && (!known || beside.bytes < f.bytes) {
		return beside
	}
	return f
}

// freeBeside returns what some nodes leave of their memory to a command that has so many bytes already.
func freeBeside(nodes []clusterop.NodeStatus, own int64) freeMemory {
	var names []string
	bytes := -own
	for _, n := range nodes {
		if n.ProcessMemory > 0 && n.RSS > 0 {
			names = append(names, console.Escape(n.Node))
			bytes += n.ProcessMemory - n.RSS
		}
	}
	if len(names) == 0 {
		return freeMemory{}
	}
	return freeMemory{bytes, fmt.Sprintf("%s are free beside %s", bytesize.Format(max(bytes, 0)), strings.Join(names, ", "))}
}

// localNodes returns the nodes that have an address of this machine or pod.
func localNodes(ctx context.Context, m placement.Map, nodes []clusterop.NodeStatus) (local []clusterop.NodeStatus) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	own, _ := net.InterfaceAddrs() // the system's figures still apply
	isOwn := func(ip netip.Addr) bool {
		return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip.Unmap().String()+"/") })
	}
	for _, n := range nodes {
		i := slices.IndexFunc(m.Nodes, func(member placement.Node) bool { return member.ID == n.Node })
		if i < 0 || n.ProcessMemory == 0 {
			continue
		}
		host, _, _ := net.SplitHostPort(m.Nodes[i].Native)
		addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // an unknown host is elsewhere
		if slices.ContainsFunc(addresses, isOwn) {
			local = append(local, n)
		}
	}
	return local
}

// guard returns nil without a bound. Stop it.
func (f freeMemory) guard() *headroom.Guard {
	if f.source == "" {
		return nil
	}
	return headroom.Start(f.bytes)
}

// explain adds the figures and the remedy to a shortage of memory.
func (f freeMemory) explain(err error) error {
	if !errors.Is(err, headroom.ErrShort) {
		return err
	}
	return fmt.Errorf("%w: %w; %s. Run the command on another machine or as a Job, or allow more with --memory", client.ErrConditionNotMet, err, f.source)
}
