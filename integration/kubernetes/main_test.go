package kubernetes_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

var image = flag.String("image", "", "archive of the image to test, from the repository's root; needs -exec rig/run.sh")

const (
	root = "../.."

	// These paths begin at the root.
	chart = "deploy/helm/ringraft"
	rig   = "integration/kubernetes/rig"

	// These exist only inside the rig, see rig/hub.sh.
	hubAddress = "10.200.0.1"
	hostsFile  = "/run/ringraft-rig/hosts"

	// timeout bounds each command and each wait. A test that passes never waits it out.
	timeout = 10 * time.Minute
)

func TestMain(m *testing.M) {
	defer cluster.RemovePrograms()
	m.Run()
}

var loadImage = sync.OnceValues(func() (string, error) { return shell{}.try(rig+"/load.sh", *image) })

// needRig gives the image to the machines. It fails outside of the rig, where kubectl would reach the user's own cluster.
func needRig(t *testing.T) {
	t.Helper()
	if *image == "" {
		t.Skip("needs -image and the rig: run .ci/run kubernetes")
	}
	if _, err := loadImage(); err != nil {
		t.Fatal(err)
	}
}

// shell runs commands.
type shell struct {
	dir string   // by default the repository's root
	env []string // beyond that of the test
}

// try returns a command's standard output. An error has both outputs.
func (s shell) try(command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout) // the test's context ends before its cleanups
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = cmp.Or(s.dir, root)
	cmd.Env = append(os.Environ(), s.env...)
	cmd.Stderr = &stderr
	cmd.WaitDelay = 10 * time.Second
	stdout, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(command, " "), err, stdout, &stderr)
	}
	return strings.TrimSpace(string(stdout)), err
}

func (s shell) run(t *testing.T, command ...string) string {
	t.Helper()
	stdout, err := s.try(command...)
	if err != nil {
		t.Fatal(err)
	}
	return stdout
}

// script runs lines of bash, which get the arguments as $1 and so on.
func (s shell) script(t *testing.T, lines string, args ...string) string {
	t.Helper()
	return s.run(t, append([]string{"bash", "-euo", "pipefail", "-c", lines, "bash"}, args...)...)
}

// eventually waits until probe returns nil. It pauses long, because most probes start a process.
func eventually(t *testing.T, condition string, probe func() error) {
	t.Helper()
	start := time.Now()
	for attempt := 1; ; attempt++ {
		err := probe()
		if err == nil {
			return
		}
		if time.Since(start) > timeout {
			t.Fatalf("not within %v: %s: %v", timeout, condition, err)
		}
		if attempt%20 == 0 {
			t.Logf("still waiting until %s: %.500v", condition, err)
		}
		time.Sleep(1500 * time.Millisecond)
	}
}

func TestRigHasNoRouteToTheOutside(t *testing.T) {
	needRig(t)
	for route := range strings.Lines(shell{}.run(t, "ip", "route")) {
		if !strings.HasPrefix(route, "10.") || !strings.Contains(route, " dev lan") {
			t.Errorf("the route %q leaves the rig's network", route)
		}
	}
	for link := range strings.Lines(shell{}.run(t, "ip", "-brief", "link", "show", "master", "lan")) {
		if !strings.HasPrefix(link, "machine-") {
			t.Errorf("the link %q leads to no machine of the rig", link)
		}
	}
}
