package main

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/internal/testkit/bubble"
	"github.com/ringraft/ringraft/server"
)

func TestANodeServesDuringItsStopDelay(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		ctx, signal := context.WithCancel(t.Context())
		late, stop := delayed(ctx, 5*time.Second)
		defer stop()
		time.Sleep(time.Minute)
		signal()
		for _, want := range []error{nil, context.Canceled} {
			time.Sleep(3 * time.Second)
			if synctest.Wait(); late.Err() != want {
				t.Errorf("the node's context has %v, want %v", late.Err(), want)
			}
		}
	})
}

// TestARemovedNodeIsNotRestarted: it exits with 0 for systemd and Docker, and idles for Kubernetes.
func TestARemovedNodeIsNotRestarted(t *testing.T) {
	t.Parallel()
	first, admin := freeAddress(t), freeAddress(t)
	n1 := startNode(t, server.Config{Peer: first, Groups: 1, Replicas: 1})
	args := []string{
		"server", "--id", "n2", "--data", filepath.Join(t.TempDir(), "n2"), "--native", freeAddress(t), "--peer", freeAddress(t), "--admin", admin,
		"--join", first, "--stop-timeout", "100ms",
	}
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	status := func(path string) int {
		answer, err := web.Get("http://" + admin + path)
		if err != nil {
			return 0
		}
		answer.Body.Close()
		return answer.StatusCode
	}
	ctx, signal := context.WithTimeout(t.Context(), 2*time.Minute)
	defer signal()
	ended := make(chan outcome, 1)
	await := func(path string, want int) {
		t.Helper()
		for status(path) != want {
			if len(ended) > 0 || !tasks.Pause(ctx, readyPoll) {
				t.Fatalf("%s does not answer %d: %v", path, want, <-ended)
			}
		}
	}
	go func() { ended <- invocation{}.runIn(ctx, t, append(args, "--idle-if-removed")...) }()
	await("/readyz", http.StatusOK)
	for _, verb := range []string{"drain", "remove"} {
		if o := (invocation{}).run(t, "cluster", verb, "n2", "--endpoints", n1.Native(), "--timeout", "1m"); o.code != exitDone {
			t.Fatal(o)
		}
	}
	await("/metrics", http.StatusServiceUnavailable)
	for path, want := range map[string]int{"/healthz": 200, "/readyz": 503, "/readyz?stop=wait": 200} {
		if got := status(path); got != want {
			t.Errorf("%s answers %d, want %d", path, got, want)
		}
	}
	signal()
	for _, o := range []outcome{<-ended, invocation{}.run(t, args...)} { // and after a reboot
		if o.code != exitDone || !strings.Contains(o.err, "removed from the cluster") {
			t.Errorf("exit code %d, log:\n%s", o.code, o.err)
		}
	}
}
