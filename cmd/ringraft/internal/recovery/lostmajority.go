package recovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/sys/dial"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

// recoverFrom lets a cluster that has lost the majority of its nodes go on from the data of one of them, which must not run.
// Others are the nodes that are left beside it. It asks before it changes anything. If a node that it would give up answers, it
// refuses: otherwise there could be two clusters.
func recoverFrom(node, data string, others []string, ask func(shard.Recovery) error) error {
	if _, err := os.Stat(data); err != nil {
		return err
	}
	dir, err := storage.Open(data, storage.Config{Node: node})
	if err != nil {
		return err
	}
	r, commit, err := shard.Recover(dir, node, others)
	if err == nil {
		err = checkSilent(r.Map)
	}
	if err == nil {
		err = ask(r)
	}
	if err == nil {
		err = commit()
	}
	return errors.Join(err, dir.Close())
}

// silencePatience is how long a lost node has to answer.
const silencePatience = 2 * time.Second

// checkSilent returns an error if something listens at the address of a lost node.
func checkSilent(m placement.Map) error {
	dialer := dial.New()
	defer dialer.Close()
	answers := make([]string, len(m.Nodes))
	tasks.InParallel(m.Nodes, func(i int, n placement.Node) {
		if n.State == placement.Lost && listens(dialer, n.Peer) {
			answers[i] = n.ID + " at " + n.Peer
		}
	})
	if answers = slices.DeleteFunc(answers, func(s string) bool { return s == "" }); len(answers) > 0 {
		return fmt.Errorf("not lost, because they answer: %s; start this node again, and see ringraft cluster status; if a node is left of a cluster without majority, name it in --others", strings.Join(answers, ", "))
	}
	return nil
}

// listens reports whether an address takes a connection. The time for that begins when its name is resolved: a slow name server must not
// make a running node look lost.
func listens(dialer *dial.Dialer, address string) bool {
	host, _, _ := net.SplitHostPort(address)          // the map has been checked
	_, _ = dialer.Resolve(context.Background(), host) // it has a time limit of its own; DialContext meets the same error
	ctx, cancel := context.WithTimeout(context.Background(), silencePatience)
	defer cancel()
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}
