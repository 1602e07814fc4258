package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recovery"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/internal/sys/hidden"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server"
)

// This file is the flag --archive-restore. The first node of the cluster map runs snapshot restore in its own process, until the
// cluster no longer waits. Meanwhile an operator can run that command instead. See docs/decisions/0103-archive.md.

const (
	restoreTimeout = time.Minute // of each request
	// restoreLook is the time between two looks at the cluster map.
	restoreLook = 200 * time.Millisecond
)

// restoringFirst starts the restore with the node. It ends when the node does.
func restoringFirst(cmd *console.Invocation, running *sync.WaitGroup, start starter) starter {
	return func(cfg server.Config) (*server.Node, error) {
		node, err := start(cfg)
		if err != nil {
			return nil, err
		}
		r := &firstRestore{node: node, cfg: cfg, identity: cmd.CLI.String("archive-identity"), log: cfg.Logger.With("node", cfg.ID)}
		r.console = &console.Console{Stdout: lineLogger{r.log}, Stderr: lineLogger{r.log}, LookupEnv: cmd.LookupEnv}
		ctx, cancel := context.WithCancel(context.Background())
		running.Go(func() { r.run(ctx) })
		running.Go(func() {
			<-node.Done()
			cancel()
		})
		return node, nil
	}
}

type firstRestore struct {
	node     *server.Node
	cfg      server.Config
	identity string // a file, or ""
	console  *console.Console
	log      *slog.Logger
}

func (r *firstRestore) run(ctx context.Context) {
	pauses := backoff.Backoff{Min: time.Second, Max: time.Minute}
	for try := 0; r.awaitTurn(ctx); try++ {
		err := r.restore(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		r.log.Error("the restore from the archive has failed, and is tried again; clients wait", "err", err)
		_ = pauses.Pause(ctx, try) // awaitTurn finds that ctx has ended
	}
}

// awaitTurn returns false if the cluster no longer waits, or if ctx ends.
func (r *firstRestore) awaitTurn(ctx context.Context) bool {
	told := false
	for tasks.Pause(ctx, restoreLook) {
		m := r.node.Map()
		if m.Epoch == 0 {
			continue
		}
		if !m.Archive.AwaitsRestore {
			return false
		}
		if first := m.Nodes[0].ID; first != r.cfg.ID && !told {
			r.log.Info("the first node restores from the archive, if it has --archive-restore too; clients wait", "peer", first)
			told = true
		}
		hasAddresses := true
		for _, n := range m.Nodes {
			hasAddresses = hasAddresses && n.Native != ""
		}
		if m.Nodes[0].ID == r.cfg.ID && hasAddresses && m.Restoring == 0 {
			return true
		}
	}
	return false
}

func (r *firstRestore) restore(ctx context.Context) error {
	dial, fronts, err := hidden.Open[*server.Node]().OpenPrivateFronts(ctx, r.node)
	if err != nil {
		return err
	}
	defer fronts.Close()
	self, _ := r.node.Map().Node(r.cfg.ID)
	c, err := client.New(ctx, client.Config{Endpoints: []string{self.Native}, Dial: dial, DialTimeout: restoreTimeout, RequestTimeout: restoreTimeout})
	if err != nil {
		return fmt.Errorf("connecting: %w", err)
	}
	defer c.Close()
	return recovery.RestorePredecessor(ctx, r.console, c, r.cfg.Archive, r.identity)
}

// lineLogger logs what a command prints.
type lineLogger struct{ log *slog.Logger }

func (l lineLogger) Write(text []byte) (int, error) {
	for line := range strings.Lines(string(text)) {
		l.log.Info("restoring from the archive", "step", strings.TrimSpace(line))
	}
	return len(text), nil
}
