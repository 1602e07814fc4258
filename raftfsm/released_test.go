package raftfsm_test

import (
	"bytes"
	"encoding/gob"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var recordIn = flag.String("record", "", "record testdata/released with the code of each release, which is built below `DIR`")

// releasedLevels has the feature level of each release, by its commit.
var releasedLevels = map[string]uint64{
	"15f3881a": 1, "b84eec65": 37, "23447685": 43, "8d108540": 49, "e0f8e567": 57, "a3bbd3d4": 58, "08cdcddc": 59,
	"8ddec087": 60,
}

// TestFullCacheReplaysAsReleased compares results and digests with those that each release computes for the same log. A difference means
// that replicas would diverge during a rolling upgrade. Put the change behind a switch.
//
// After you add a release or a history, run:
//
//	go test ./raftfsm -run AsReleased -record /tmp
func TestFullCacheReplaysAsReleased(t *testing.T) {
	t.Parallel()
	for commit, level := range releasedLevels {
		t.Run(commit, func(t *testing.T) {
			path := filepath.Join("testdata", "released", commit+".txt")
			all := historiesAt(level)
			if *recordIn != "" {
				recordWith(t, commit, all, path)
			}
			want, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			compared := 0
			for _, h := range all {
				got := replay(h)
				compared += len(got)
				if !strings.Contains(string(want), got) {
					t.Errorf("%s does not have:\n%s", path, got)
				}
			}
			if !t.Failed() && compared != len(want) {
				t.Errorf("%s has histories that were not replayed", path)
			}
		})
	}
}

const recorderMain = `package main

import ("encoding/gob"; "fmt"; "os")

func main() {
	var all []history
	if err := gob.NewDecoder(os.Stdin).Decode(&all); err != nil {
		panic(err)
	}
	for _, h := range all {
		fmt.Print(replay(h))
	}
}`

// recordWith replays the histories with the code of a commit, and writes the report to path.
func recordWith(t *testing.T, commit string, all []history, path string) {
	tree := filepath.Join(*recordIn, "ringraft-release") // a constant path lets Go reuse its build cache
	if err := os.Mkdir(tree, 0o700); err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(tree)
	archive := output(t, "..", nil, "git", "archive", commit)
	output(t, tree, archive, "tar", "-x")

	source, readErr := os.ReadFile("released_replay_test.go")
	source = bytes.Replace(source, []byte("package raftfsm_test"), []byte("package main"), 1)
	if _, err := os.Stat(filepath.Join(tree, "op")); err == nil { // up to release 1.5.0
		source = bytes.Replace(source, []byte("/internal/op"), []byte("/op"), 1)
	}
	var input bytes.Buffer
	err := errors.Join(readErr, gob.NewEncoder(&input).Encode(all),
		os.WriteFile(filepath.Join(tree, "replay.go"), source, 0o600),
		os.WriteFile(filepath.Join(tree, "recorder.go"), []byte(recorderMain), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	report := output(t, tree, input.Bytes(), "go", "run", "recorder.go", "replay.go")
	if err := os.WriteFile(path, report, 0o644); err != nil {
		t.Fatal(err)
	}
}

func output(t *testing.T, dir string, input []byte, program string, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return out
}
