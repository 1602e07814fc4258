package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

func newLab(t *testing.T, tool string, c command) *lab {
	t.Helper()
	l, err := openLab(options{dir: t.TempDir(), duration: time.Second, runs: 1})
	if err != nil {
		t.Fatal(err)
	}
	l.tools[tool] = c
	return l
}

// alive reports whether the process is there, and no zombie of ours.
func alive(p *process) bool { return p.Cmd.Process.Signal(syscall.Signal(0)) == nil }

func TestLabLeavesNothing(t *testing.T) {
	t.Parallel()
	l := newLab(t, "sleeper", command{program: "sleep"})
	for range 3 {
		dir, err := l.directory()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := l.start("s", dir, "sleeper", "1000"); err != nil {
			t.Fatal(err)
		}
	}
	nodes := l.nodes
	for _, p := range nodes {
		if !alive(p) {
			t.Errorf("%s does not run", p.name)
		}
	}
	if err := nodes[0].Signal(syscall.SIGSTOP); err != nil { // one that stands still ends too
		t.Fatal(err)
	}
	if err := l.close(); err != nil {
		t.Fatal(err)
	}
	for _, p := range nodes {
		if alive(p) {
			t.Errorf("process %d is left", p.Pid())
		}
	}
	if _, err := os.Stat(l.root); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory is left: %v", err)
	}
	if err := l.close(); err != nil {
		t.Errorf("closing again: %v", err)
	}
}

func TestWaitTellsWhatAProcessSaidAtItsEnd(t *testing.T) {
	t.Parallel()
	l := newLab(t, "failer", command{program: "sh"})
	defer l.close()
	dir, err := l.directory()
	if err != nil {
		t.Fatal(err)
	}
	p, err := l.start("f", dir, "failer", "-c", "echo the port is taken; exit 1")
	if err != nil {
		t.Fatal(err)
	}
	<-p.Ended()
	ctx, cancel := context.WithCancel(t.Context())
	c := &cluster{lab: l}
	refused := errors.New("connection refused")
	err = c.await(ctx, func(context.Context) error { cancel(); return refused })
	if !errors.Is(err, refused) || !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "the port is taken") {
		t.Errorf("err = %v, want why it waited, why it stopped and what was said", err)
	}
}

func TestLoadIsReadFromItsProcess(t *testing.T) {
	t.Parallel()
	l := newLab(t, loadTool, command{program: "sh"})
	defer l.close()
	for name, c := range map[string]struct {
		script, want string
	}{
		"result":   {`echo '{"ops_per_s": 12.5, "ok": 3, "series": []}'`, ""},
		"nonsense": {"echo nonsense", "what the load printed"},
		"failure":  {"echo nobody is there >&2; exit 5", "nobody is there"},
	} {
		cl := &cluster{lab: l, loader: loadTool, loadArgs: []string{"-c", c.script}}
		r, err := cl.load(t.Context(), time.Second, 0)
		if c.want == "" && (err != nil || r.OpsPerS != 12.5 || r.OK != 3) || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %+v, %v; want %q", name, r, err, c.want)
		}
	}
}

func TestRedisIsFollowedOnceReplicasAreOnline(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			const info = "role:master\r\nconnected_slaves:2\r\nslave0:ip=::1,state=online\r\nslave1:ip=::1,state=wait_bgsave\r\n"
			_, _ = fmt.Fprintf(conn, "$%d\r\n%s\r\n", len(info), info)
			_, _ = io.Copy(io.Discard, conn)
			conn.Close()
		}
	})
	defer wg.Wait()
	defer ln.Close()
	c := &cluster{lab: new(lab), resp: []string{ln.Addr().String()}}
	if err := c.redisFollowed(t.Context(), 1); err != nil {
		t.Errorf("one of one: %v", err)
	}
	if err := c.redisFollowed(t.Context(), 2); err == nil || !strings.Contains(err.Error(), "1 of 2") {
		t.Errorf("one of two: %v", err)
	}
}

func TestVersionsAreAskedFor(t *testing.T) {
	t.Parallel()
	l := newLab(t, redis, command{program: "false", title: "redis-server"})
	defer l.close()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	l.tools[etcd] = command{program: program}
	v, err := l.versions(t.Context())
	if err == nil || !strings.Contains(err.Error(), redis) {
		t.Errorf("%v, %v; it fails", v, err)
	}
	delete(l.tools, redis)
	if v, err := l.versions(t.Context()); err != nil || len(v) != 1 {
		t.Errorf("%v, %v; want that of the program", v, err)
	}
	out, err := printedVersion(t.Context(), command{program: "sh"}, "-c", "echo v1; echo more")
	if err != nil || out != "v1" {
		t.Errorf("%q, %v; want the first line", out, err)
	}
}

func TestTheLoadOnOtherSystemsCanBeBuilt(t *testing.T) {
	t.Parallel()
	l := &lab{options: options{module: "."}, tools: map[string]command{ringraft: {program: filepath.Join(t.TempDir(), ringraft)}}}
	if err := l.goBuild(t.Context(), loadTool, "./load"); err != nil {
		t.Fatal(err)
	}
}
