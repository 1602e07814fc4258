package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/redistext"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file reads the masters and slots of a Redis Cluster from CLUSTER NODES, and watches them.

// topologyPause is the time between two looks at a Redis Cluster.
const topologyPause = 2 * beat

var errResharded = errors.New("slots of the Redis Cluster are moving")

const reshardingAdvice = "try again when redis-cli --cluster check finds no problem"

// isResharding reports whether an error comes from a key that has changed its master.
func isResharding(err error) bool {
	refusal, _ := errors.AsType[redis.Error](err)
	kind, _, _ := strings.Cut(string(refusal), " ")
	return errors.Is(err, errResharded) || kind == "MOVED" || kind == "ASK"
}

func (in info) isCluster() bool { return in["cluster_enabled"] == "1" }

// askNode returns one node's view of the source, and whether that node migrates or imports a slot.
func (s Source) askNode(ctx context.Context, node Server) (l layout, migrating bool, err error) {
	conn, _, err := node.connect(ctx)
	if err != nil {
		return l, false, err
	}
	defer conn.Close()
	text, err := redis.String(redis.DoWithTimeout(conn, dialTimeout, "CLUSTER", "NODES"))
	if err == nil {
		l, migrating, err = s.parseNodes(text)
	}
	if err != nil {
		return l, false, fmt.Errorf("CLUSTER NODES at %s: %w", node.Address, err)
	}
	return l, migrating, nil
}

func (s Source) parseNodes(text string) (l layout, migrating bool, err error) {
	l = layout{Source: s, nodes: map[string]Server{}}
	seedHost, _, _ := net.SplitHostPort(s.Address)
	covered := 0
	for line := range strings.Lines(strings.TrimSpace(text)) {
		node, err := redistext.ParseNode(line, seedHost)
		if err != nil {
			return l, false, err
		}
		migrating = migrating || node.Migrating
		l.nodes[node.ID] = s.serverOf(node, seedHost)
		if len(node.Slots) > 0 {
			slots := new(slotSet)
			covered += slots.add(node.Slots)
			l.shards = append(l.shards, shard{Server: l.nodes[node.ID], scope: scope{s.Databases, slots}, node: node.ID})
		}
	}
	if covered != redisSlots {
		return l, false, fmt.Errorf("%w, or have no master: %d of %d are assigned; %s", errResharded, covered, redisSlots, reshardingAdvice)
	}
	slices.SortFunc(l.shards, func(a, b shard) int { return a.scope.slots.first() - b.scope.slots.first() })
	return l, migrating, nil
}

// serverOf gives a node the login of the one that the user has named.
func (s Source) serverOf(node redistext.Node, seedHost string) Server {
	found := s.Server
	found.Address = node.Address
	if s.TLS == nil {
		return found
	}
	if node.Hostname == "" && net.ParseIP(seedHost) == nil { // certificates seldom list IPs
		node.Hostname = seedHost
	}
	found.TLS = s.TLS.Clone()
	found.TLS.ServerName = cmp.Or(s.TLS.ServerName, node.Hostname)
	return found
}

// confirm returns nil if all masters of a Redis Cluster agree with the layout, and none migrates a slot.
func (l layout) confirm(ctx context.Context) error {
	if !l.isCluster() {
		return nil
	}
	same := func(a, b shard) bool { return a.node == b.node && *a.scope.slots == *b.scope.slots }
	for _, master := range l.shards {
		view, migrating, err := l.askNode(ctx, master.Server)
		if err != nil {
			return fmt.Errorf("a master of the Redis Cluster %s: %w", l.Address, err)
		}
		if migrating || !slices.EqualFunc(view.shards, l.shards, same) {
			return fmt.Errorf("%w at %s; %s", errResharded, master.Address, reshardingAdvice)
		}
	}
	return nil
}

// refresh returns the view of the first node that answers. It asks the masters first.
func (l layout) refresh(ctx context.Context) (view layout, err error) {
	var nodes []Server
	for _, master := range l.shards {
		nodes = append(nodes, master.Server)
	}
	for _, node := range append(slices.AppendSeq(nodes, maps.Values(l.nodes)), l.Server) {
		view, _, err = l.askNode(ctx, node)
		if err == nil {
			return view, nil
		}
	}
	return l, err
}

// watch passes on the present masters of a Redis Cluster, until ctx ends or slots have moved.
func (l layout) watch(ctx context.Context, update func(layout)) error {
	for tasks.Pause(ctx, topologyPause) {
		view, err := l.refresh(ctx)
		if err != nil {
			continue // the followers report masters that are away
		}
		if !slices.Equal(view.slots(), l.slots()) {
			return errResharded
		}
		l = view
		update(view)
	}
	return nil
}

// awaitStable returns the layout after a resharding. It waits as long as slots keep moving, and for patience if one is stuck.
func (l layout) awaitStable(ctx context.Context) (layout, error) {
	moved := time.Now()
	for tasks.Pause(ctx, topologyPause) {
		view, err := l.refresh(ctx)
		changed := !slices.Equal(view.slots(), l.slots())
		l = view
		if changed {
			moved = time.Now()
			continue
		}
		if err == nil {
			err = l.confirm(ctx)
		}
		if err == nil || time.Since(moved) > patience {
			return l, err
		}
	}
	return l, context.Cause(ctx)
}
