package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// This file ends a command together with the processes that it has started. The command has no process group
// of its own: it could not read from the terminal there, and would survive a signal to the group of this process.

// endTree sends SIGTERM to a process and its descendants, and SIGKILL after killWait.
// The error is os.ErrProcessDone if the process had ended before.
func endTree(p *os.Process) error {
	if err := p.Signal(syscall.Signal(0)); err != nil {
		return err
	}
	tree := signalTrees(syscall.SIGTERM, p.Pid)
	time.Sleep(killWait)
	signalTrees(syscall.SIGKILL, tree...) // some have lost their parent by now
	return nil
}

// signalTrees sends a signal to processes and their descendants, and returns them all.
// Parents get it first, so that a script does not continue with its next line.
func signalTrees(signal syscall.Signal, pids ...int) []int {
	for i := 0; i < len(pids); i++ {
		for field := range strings.FieldsSeq(childrenOf(pids[i])) {
			if child, _ := strconv.Atoi(field); child > 0 && !slices.Contains(pids, child) {
				pids = append(pids, child)
			}
		}
		_ = syscall.Kill(pids[i], signal) // it may have ended, or belong to another user
	}
	return pids
}

// childrenOf returns the ids of a process's children, separated by white space. After an error there are none.
func childrenOf(pid int) string {
	var ids []byte
	if runtime.GOOS != "linux" {
		ids, _ = exec.Command("pgrep", "-P", strconv.Itoa(pid)).Output()
		return string(ids)
	}
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, file := range files {
		ofThread, _ := os.ReadFile(file)
		ids = append(ids, ofThread...)
	}
	return string(ids)
}
