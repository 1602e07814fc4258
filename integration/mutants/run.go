package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

const (
	// patience is for how long the tests of one net may run. Most faults are caught in seconds.
	patience = 2 * time.Minute
	// allPatience is for how long those of all nets may, without a fault.
	allPatience = 30 * time.Minute
	// tries is how many times the tests run while a fault is planted: everyday tests have few rounds, and no two runs are alike.
	tries = 3
)

type outcome struct {
	failed          []string // in the order in which they ended, the parts of a test before it
	passed, skipped map[string]bool
}

// event is a line of go test -json.
type event struct {
	Action string
	Test   string
	Output string
}

// run runs the tests of n in a build with flags, until one fails or all have run so many times. It returns an
// error if they could not be built or ran out of time.
func run(ctx context.Context, source tree, n net, flags string, times int, timeout time.Duration) (outcome, error) {
	folders, err := source.folders(n)
	if err != nil {
		return outcome{}, err
	}
	cmd := exec.CommandContext(ctx, "go", append([]string{"test", "-json", "-vet=off", "-count", strconv.Itoa(times), "-failfast", "-timeout", timeout.String(),
		"-run", "^(" + strings.Join(n, "|") + ")$"}, folders...)...)
	// A test that generates its cases keeps none of those that fail, and looks for a small one
	// only for a while.
	cmd.Env = append(os.Environ(), "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1s")
	// By the environment, so that programs which the tests build have the fault too.
	cmd.Env = append(cmd.Env, "GOFLAGS="+os.Getenv("GOFLAGS")+" "+flags)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return outcome{}, err
	}
	if err := cmd.Start(); err != nil {
		return outcome{}, err
	}
	o, err := read(stdout)
	var exit *exec.ExitError
	switch ended := cmd.Wait(); {
	case ctx.Err() != nil:
		return outcome{}, fmt.Errorf("%v are not done: %w", n, ctx.Err())
	case err != nil:
		return outcome{}, fmt.Errorf("%v: %w\n%s", n, err, &stderr)
	case ended != nil && (!errors.As(ended, &exit) || len(o.failed) == 0):
		return outcome{}, fmt.Errorf("%v end with %w, though none fails\n%s", n, ended, &stderr)
	}
	return o, nil
}

func read(events io.Reader) (o outcome, err error) {
	o.passed, o.skipped = map[string]bool{}, map[string]bool{}
	lines := bufio.NewReader(events)
	for {
		line, end := lines.ReadBytes('\n')
		if end != nil {
			return o, err
		}
		var e event
		switch broken := json.Unmarshal(line, &e); {
		case broken != nil:
			err = errors.Join(err, fmt.Errorf("%q is no event: %w", line, broken))
		case e.Action == "build-fail":
			err = errors.Join(err, errors.New("they cannot be built"))
		case strings.HasPrefix(e.Output, "panic: test timed out") && len(o.failed) == 0:
			err = errors.Join(err, errors.New("they ran out of time"))
		case e.Action == "pass":
			o.passed[e.Test] = true
		case e.Action == "skip":
			o.skipped[e.Test] = true
		case e.Action == "fail" && e.Test != "":
			o.failed = append(o.failed, e.Test)
		}
	}
}
