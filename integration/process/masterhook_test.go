package process

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/shard/storage"
)

// TestAChangeOfTheMasterCallsTheHooksOfAllNodes includes the master that stops, and a node that was down during the change.
func TestAChangeOfTheMasterCallsTheHooksOfAllNodes(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var posted string
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		posted += string(body)
	}))
	defer receiver.Close()
	c := livecluster.New(t, 3, "--sentinel-name", "cache,jobs", "--sentinel-webhook", receiver.URL+"/token-of-the-webhook")
	sentinels := livecluster.FreeAddresses(t, 3)
	script := func(n *livecluster.Node) string { return filepath.Join(filepath.Dir(n.Data), n.ID+".sh") }
	for i, n := range c.Nodes {
		if err := os.WriteFile(script(n), []byte("#!/bin/sh\necho \"$@\" >>\"$0.calls\"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		n.Args = append(n.Args, "--sentinel", sentinels[i], "--sentinel-script", script(n))
	}
	c.StartAll()
	c.WaitCaughtUp()

	// agreedMaster waits until the nodes name the same one of them, and have stored that.
	agreedMaster := func(nodes []*livecluster.Node) (master *livecluster.Node) {
		suite.Eventually(t, "the nodes name one master", func() error {
			address, err := masterAt(sentinels[slices.Index(c.Nodes, nodes[0])], "jobs")
			i := slices.IndexFunc(nodes, func(n *livecluster.Node) bool { return n.RESP == address })
			if i < 0 {
				return fmt.Errorf("got %q, %v", address, err)
			}
			master = nodes[i]
			for _, n := range nodes {
				saved, err := os.ReadFile(filepath.Join(n.Data, storage.SettingsFile))
				if !strings.Contains(string(saved), `"master":"`+address+`"`) {
					return fmt.Errorf("%s has stored %q, %v", n.ID, saved, err)
				}
			}
			return nil
		})
		return master
	}
	called := func(n *livecluster.Node, role string, to *livecluster.Node) {
		t.Helper()
		suite.Eventually(t, n.ID+" runs its script", func() error {
			calls, _ := os.ReadFile(script(n) + ".calls")
			for _, name := range []string{"cache", "jobs"} {
				want := fmt.Sprintf(`(?m)^%s %s start \S+ \d+ %s$`, name, role, strings.Replace(to.RESP, ":", " ", 1))
				if !regexp.MustCompile(want).Match(calls) {
					return fmt.Errorf("its calls are %q, want %s", calls, want)
				}
			}
			return nil
		})
	}
	first := agreedMaster(c.Nodes)
	first.Stop()
	second := agreedMaster(c.Others(first))
	called(first, "observer", second)
	called(second, "leader", second)

	first.Start()
	c.WaitCaughtUp()
	second.Kill()
	third := agreedMaster(c.Others(second))
	second.Start()
	called(second, "observer", third)

	_, port, _ := strings.Cut(third.RESP, ":")
	suite.Eventually(t, "the webhook hears of the last master", func() error {
		mu.Lock()
		defer mu.Unlock()
		if !strings.Contains(posted, `"to_port":"`+port+`"`) {
			return fmt.Errorf("it got %s", posted)
		}
		return nil
	})
	shown, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", third.Pid())) // only Linux has it
	if strings.Contains(string(shown)+third.WholeLog(), "token-of") {
		t.Errorf("the log or ps shows the URL: %q", shown)
	}
}

func masterAt(sentinel, name string) (string, error) {
	conn, err := redis.Dial("tcp", sentinel, redis.DialReadTimeout(suite.Timeout))
	if err != nil {
		return "", err
	}
	defer conn.Close()
	hostPort, err := redis.Strings(conn.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name))
	return strings.Join(hostPort, ":"), err
}
