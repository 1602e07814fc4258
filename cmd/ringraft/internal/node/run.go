package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/transport/certs"
)

// starter starts a node. Its errors name what the operator has typed.
type starter func(server.Config) (*server.Node, error)

// runNode runs a node until it has stopped as ordered, or fails, and closes it. Meanwhile it does what
// concerns the whole process: it keeps the garbage collector's limit if ownLimit is set, and has the
// node take snapshots when SIGUSR1 comes. A signal in reload makes it read its certificates.
func runNode(orders *stopOrders, cfg server.Config, start starter, ownLimit bool, reload <-chan os.Signal) error {
	shares := sizing.Divide(cfg.ProcessMemory, cfg.ClientMemory).WithFiles(sizing.MemoryVolume(cfg.Data))
	if cfg.Witness {
		shares = shares.ForWitness()
	}
	if ownLimit && shares.Total > 0 {
		debug.SetMemoryLimit(shares.Ceiling()) // for loading the data
	}
	node, err := start(cfg)
	if err != nil {
		return err
	}
	compact := make(chan os.Signal, 1)
	signal.Notify(compact, syscall.SIGUSR1)
	defer signal.Stop(compact)
	beat := time.NewTicker(time.Second)
	defer beat.Stop()
	var unused garbage
	ownPace := ownLimit && os.Getenv("GOGC") == ""
	inTurn := orders.inTurn
	for {
		select {
		case <-inTurn:
			inTurn = nil
			node.Stop()
		case <-orders.now:
			return node.Close()
		case <-node.Done():
			if inTurn == nil { // otherwise the node may start again
				orders.release()
			}
			return node.Close()
		case <-beat.C:
			if ownLimit {
				limitMemory(shares.HeapLimit(node.MemoryHeld()))
			}
			if unused.due(allocatedBytes()) {
				debug.FreeOSMemory()
			}
			if ownPace {
				unused.pace()
			}
		case <-compact:
			node.Compact()
		case <-reload:
			node.ReloadCertificates()
		}
	}
}

// The rest of this file has what systemd, Docker and Kubernetes need of a node's process: its memory limit, a late stop, and no endless restarts.

// supervisor is what has started the process. Both fields may be zero.
type supervisor struct {
	systemd  string          // its socket
	orphaned <-chan struct{} // closed when the parent is gone
}

// superviseNode runs a node until it has stopped after the end of ctx. A node that was removed has not failed, so nobody should restart it.
func superviseNode(ctx context.Context, cmd *console.Invocation, cfg server.Config, start starter, by supervisor) error {
	delay := cmd.CLI.Duration("stop-delay")
	if delay < 0 {
		return console.Usagef("--stop-delay is %v; it must be 0 or more", delay)
	}
	orders := watchStopSignals(ctx, by.orphaned, delay, cfg.Logger)
	defer orders.close()
	cancel := context.AfterFunc(ctx, func() { notifySystemd(by.systemd, stopTimeExtension(cfg, delay), cfg.Logger) })
	defer cancel()
	limit, _ := cmd.LookupEnv("GOMEMLIMIT") // the runtime has applied it
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	closedLog := make(chan os.Signal, 1) // after a hangup, the reader of the log may be gone too
	signal.Notify(closedLog, syscall.SIGPIPE)
	defer signal.Stop(closedLog)
	var restoring sync.WaitGroup
	defer restoring.Wait()
	if cmd.CLI.Bool("archive-restore") {
		start = restoringFirst(cmd, &restoring, start)
	}
	err := runNode(orders, cfg, start, limit == "", reload)
	for errors.Is(err, shard.ErrRestart) && ctx.Err() == nil {
		cfg.Logger.Warn("the node has closed its replicas, and starts again", "node", cfg.ID, "err", err)
		err = runNode(orders, cfg, start, limit == "", reload)
	}
	if !errors.Is(err, shard.ErrRemoved) {
		return err
	}
	cfg.Logger.Error("the node has stopped for good", "node", cfg.ID, "err", err)
	if !cmd.CLI.Bool("idle-if-removed") {
		return nil
	}
	return console.Wrapf(idle(ctx, cfg), "idling after the removal")
}

// probeTimeout bounds a health check of a removed node.
const probeTimeout = 5 * time.Second

// idle answers the health checks of a removed node until ctx ends: it is alive, it is not ready, and it may stop.
func idle(ctx context.Context, cfg server.Config) error {
	if cfg.Admin == "" {
		<-ctx.Done()
		return nil
	}
	l, err := net.Listen("tcp", cfg.Admin)
	if err != nil {
		return err
	}
	defer l.Close()
	if cfg.Certs != "" {
		dir, err := certs.Open(cfg.Certs, cfg.Logger)
		if err != nil {
			return err
		}
		l = tls.NewListener(l, dir.Server())
	}
	probes := &http.Server{
		Handler: http.HandlerFunc(answerRemoved), ReadTimeout: probeTimeout, WriteTimeout: probeTimeout, MaxHeaderBytes: 16 << 10,
		ErrorLog: slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
	}
	defer context.AfterFunc(ctx, func() { _ = probes.Close() })() // Serve reports the end
	if err := probes.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func answerRemoved(out http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/healthz" || r.URL.Path == "/readyz" && r.URL.Query().Has("stop") {
		fmt.Fprintln(out, "ok")
		return
	}
	http.Error(out, shard.ErrRemoved.Error(), http.StatusServiceUnavailable)
}
