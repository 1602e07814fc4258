package node

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server"
)

// freeAddress returns a loopback address that nobody listens on now. A server is told
// its port before it listens; one that the system chose could be given away again
// meanwhile, so this one lies below those.
func freeAddress(t *testing.T) string {
	t.Helper()
	for {
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(10_000+rand.IntN(20_000))))
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		return l.Addr().String()
	}
}

func TestServerStoresWhatItIsGivenAndKeepsIt(t *testing.T) {
	t.Parallel()
	native, peer, data := freeAddress(t), freeAddress(t), filepath.Join(t.TempDir(), "n1")
	serving := func(do func()) {
		t.Helper()
		r, w := io.Pipe()
		var log bytes.Buffer
		con := &console.Console{Stdin: r, Stdout: io.Discard, Stderr: &log, LookupEnv: func(string) (string, bool) { return "", false }}
		code := 0
		var wg sync.WaitGroup
		wg.Go(func() {
			code = clitest.RunOn(context.WithoutCancel(t.Context()), con, []string{
				"ringraft", "server", "--id", "n1", "--data", data, "--native", native, "--peer", peer,
				"--init", "n1=" + peer, "--groups", "2", "--stop-with-stdin",
			})
		})
		do()
		w.Close()
		wg.Wait()
		if code != console.ExitDone {
			t.Errorf("the server ended with code %d:\n%s", code, log.String())
		}
	}
	run := func(args ...string) clitest.Outcome {
		return clitest.Invocation{}.Run(t, append(args, "--endpoints", native, "--timeout", "20s")...)
	}
	await := func() {
		for ready(t.Context(), []string{native}, "") != nil {
			if !tasks.Pause(t.Context(), readyPoll) {
				t.Fatal("the test ended first")
			}
		}
	}
	serving(func() {
		await()
		run("set", "greeting", "hello").Check(t, console.ExitDone, "version 1\n", "")
	})
	serving(func() {
		await()
		run("get", "greeting").Check(t, console.ExitDone, "hello", "")
		clitest.Invocation{}.Run(t, "server", "--id", "n2", "--data", data, "--native", "127.0.0.1:0", "--advertise-native", native, "--peer", peer).
			Check(t, console.ExitFailed, "", "--data "+data)
	})
}

func TestMemoryIsReturnedOnceAfterMuchWork(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		mib  []uint64 // allocated in each second
		want []int    // the seconds in which memory is returned
	}{
		"an import, then nothing": {[]uint64{100, 0, 0, 0, 0, 0, 0, 0}, []int{5}},
		"short pauses":            {[]uint64{100, 0, 0, 0, 2, 0, 0, 0}, nil},
		"little work":             {[]uint64{10, 0, 0, 0, 0, 0, 0, 0}, nil},
	} {
		var g garbage
		var allocated uint64
		var got []int
		for second, mib := range tc.mib {
			if allocated += mib << 20; g.due(allocated) {
				got = append(got, second)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: memory is returned in the seconds %v, want %v", name, got, tc.want)
		}
	}
}

func TestOnlyABusyNodeWithASmallHeapCollectsLessOften(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		quiet         int
		liveMiB, want uint64
	}{{0, 0, 400}, {0, 10, 400}, {0, 30, 200}, {0, 64, 100}, {0, 8000, 100}, {quietSeconds, 10, 100}} {
		g := garbage{quiet: tc.quiet}
		if got := g.percent(tc.liveMiB << 20); got != tc.want {
			t.Errorf("%d MiB, quiet for %d s: GOGC is %d, want %d", tc.liveMiB, tc.quiet, got, tc.want)
		}
	}
}

// TestARemovedNodeIsNotRestarted: it exits with 0 for systemd and Docker, and idles for Kubernetes.
func TestARemovedNodeIsNotRestarted(t *testing.T) {
	t.Parallel()
	first, admin := freeAddress(t), freeAddress(t)
	n1 := clitest.StartNode(t, server.Config{Peer: first, Groups: 1, Replicas: 1})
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
	ended := make(chan clitest.Outcome, 1)
	await := func(path string, want int) {
		t.Helper()
		for status(path) != want {
			if len(ended) > 0 || !tasks.Pause(ctx, readyPoll) {
				t.Fatalf("%s does not answer %d: %v", path, want, <-ended)
			}
		}
	}
	go func() { ended <- clitest.Invocation{}.RunIn(ctx, t, append(args, "--idle-if-removed")...) }()
	await("/readyz", http.StatusOK)
	for _, verb := range []string{"drain", "remove"} {
		if o := (clitest.Invocation{}).Run(t, "cluster", verb, "n2", "--endpoints", n1.Native(), "--timeout", "1m"); o.Code != console.ExitDone {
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
	for _, o := range []clitest.Outcome{<-ended, clitest.Invocation{}.Run(t, args...)} { // and after a reboot
		if o.Code != console.ExitDone || !strings.Contains(o.Err, "removed from the cluster") {
			t.Errorf("exit code %d, log:\n%s", o.Code, o.Err)
		}
	}
}
