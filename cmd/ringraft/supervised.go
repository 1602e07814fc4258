package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/certs"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/shard"
)

// This file has what systemd, Docker and Kubernetes need of a node's process: its memory limit, a late stop, and no endless restarts.

// superviseNode runs a node until --stop-delay after ctx has ended. A node that was removed has not failed, so nobody should restart it.
func (cmd *command) superviseNode(ctx context.Context, cfg server.Config) error {
	delay := cmd.c.Duration("stop-delay")
	if delay < 0 {
		return usagef("--stop-delay is %v; it must be 0 or more", delay)
	}
	late, stop := delayed(ctx, delay)
	defer stop()
	limit, _ := cmd.lookupEnv("GOMEMLIMIT") // the runtime has applied it
	err := runNode(late, cfg, limit == "")
	if !errors.Is(err, shard.ErrRemoved) {
		return err
	}
	cfg.Logger.Error("the node has stopped for good", "node", cfg.ID, "err", err)
	if !cmd.c.Bool("idle-if-removed") {
		return nil
	}
	return wrapf(idle(ctx, cfg), "idling after the removal")
}

// delayed returns a context that ends some time after ctx.
func delayed(ctx context.Context, delay time.Duration) (_ context.Context, stop func()) {
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var waiting sync.WaitGroup
	waiting.Go(func() {
		defer cancel()
		select {
		case <-ctx.Done():
			tasks.Pause(late, delay)
		case <-late.Done():
		}
	})
	return late, func() { cancel(); waiting.Wait() }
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
