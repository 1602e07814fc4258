package integration

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"sync"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	if endpoints := os.Getenv(countAt); endpoints != "" {
		if err := count(endpoints, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	// Most tests of processes wait most of the time. Others run meanwhile: simSlots and liveSlots
	// bound what runs at once. The flag -parallel still overrides this.
	if err := flag.Set("test.parallel", "1000"); err != nil {
		panic(err)
	}
	debug.SetGCPercent(300) // simulations make much garbage, and keep little
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		if dir, err := scratch(); err == nil {
			os.RemoveAll(dir)
		}
		os.Exit(code)
	}))
}

// longFlag is for what takes too long for everyday tests.
var longFlag = flag.Bool("long", false, "run tests in their long form, and those that have no other")

// often returns how many times something is done: so many, or with -long four times as many.
func often(times int) int { return orLong(times, 4*times) }

// orLong returns how many times something is done, usually or with -long.
func orLong(usual, long int) int {
	if *longFlag {
		return long
	}
	return usual
}

// onlyLong skips a test without -long. Where says what proves nearly the same in less time.
func onlyLong(t *testing.T, where string) {
	t.Helper()
	if !*longFlag && *soakFlag == 0 {
		t.Skipf("takes long: run it with -long; %s", where)
	}
}

// scratch is a directory that lasts as long as the test program.
var scratch = sync.OnceValues(func() (string, error) { return os.MkdirTemp("", "ringraft-integration-") })

// buildProgram builds the program that process tests run. Simulations never ask for it.
var buildProgram = sync.OnceValues(func() (string, error) { return build("ringraft") })

// build builds the program, under the race detector if the tests are. It leaves out what only a
// debugger needs: that halves the time to link.
func build(name string, flags ...string) (path string, err error) {
	dir, err := scratch()
	if err != nil {
		return "", err
	}
	path = filepath.Join(dir, name)
	args := append([]string{"build", "-buildvcs=false", "-ldflags=-w", "-o", path, fmt.Sprint("-race=", raceEnabled)}, flags...)
	cmd := exec.Command("go", append(args, "github.com/ringraft/ringraft/cmd/ringraft")...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	return path, cmd.Run()
}

// program returns the path of the built program.
func program(t *testing.T) string { return built(t, buildProgram) }

func built(t *testing.T, build func() (string, error)) string {
	t.Helper()
	path, err := build()
	if err != nil {
		t.Fatalf("building the program: %v", err)
	}
	return path
}
