package redisclients

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
)

// The programs in testdata/java run with two profiles of their pom.xml. A client's name is LIBRARY-PROFILE-OPTIONS, where the options
// are "defaults" or "documented". docs/reference/libraries.md has the results.

var (
	currentJava = newJavaProfile("current")
	olderJava   = newJavaProfile("older")
)

type javaProfile struct {
	name      string
	classPath func() (string, error)
}

func newJavaProfile(name string) javaProfile {
	return javaProfile{name: name, classPath: sync.OnceValues(func() (string, error) { return buildJava(name) })}
}

func buildJava(profile string) (classPath string, err error) {
	for _, tool := range []string{"javac", "mvn"} {
		if _, err := exec.LookPath(tool); err != nil {
			return "", fmt.Errorf("%w: %s", errNotInstalled, tool)
		}
	}
	var messages strings.Builder
	build := exec.Command("testdata/java/build", profile)
	build.Stderr = &messages
	out, err := build.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", build, err, &messages)
	}
	return strings.TrimSpace(string(out)), nil
}

func (p javaProfile) install() error {
	_, err := p.classPath()
	return err
}

func (p javaProfile) work(until context.Context, address string, j *job) error {
	classPath, err := p.classPath()
	if err != nil {
		return err
	}
	return script("java", "@../java/jvm.options", "-cp", classPath, "recovery.Main")(until, address, j)
}

// program hosts all clients in one JVM.
func (p javaProfile) program(clients []client) program {
	return program{name: "Java-" + p.name, install: p.install, work: p.work, clients: clients}
}

var javaActivities = []string{"writes", "reads", "locks", "messages", "shard-messages"}

// TestRecoveryOfReplicaReaders has three nodes, so each replica's port changes its role. Lettuce has ReadFrom.REPLICA.
func TestRecoveryOfReplicaReaders(t *testing.T) {
	t.Parallel()
	need(t, currentJava.install)
	for _, m := range []mode{rangeMode, portMode} {
		t.Run(string(m), func(t *testing.T) {
			lettuce := client{name: "lettuce-current-defaults", activities: javaActivities, waitsOut: allOutages, resends: true}
			lettuce.stalls = stallFrom(restart, javaShardNews) // after a reconnect, it asks for all slots in one SSUBSCRIBE
			redisson := client{name: "redisson-current-defaults", activities: javaActivities}
			if m == portMode {
				needLongForm(t)
				redisson.stalls = stallFrom(restart, javaShardNews) // slots migrate there
			}
			java := currentJava.program([]client{lettuce, redisson})
			runTrial(t, startRingraft(t, m, false), []program{java}, []fault{restart, restart}, t.Errorf)
		})
	}
}

// TestRecoveryOfRedissonAtEachDurability: Redisson chooses between WAIT and WAITAOF for its locks.
func TestRecoveryOfRedissonAtEachDurability(t *testing.T) {
	needLongForm(t)
	t.Parallel()
	need(t, currentJava.install)
	java := currentJava.program([]client{{name: "redisson-current-documented", activities: javaActivities}})
	for _, durability := range []string{"memory", "os", "disk"} {
		t.Run(durability, func(t *testing.T) {
			s := startRingraft(t, sentinelMode, false)
			eventually(t, "the durability is set", func() error { return s.do(s.master(), "CONFIG", "SET", "durability", durability).Err() })
			runTrial(t, s, []program{java}, []fault{move}, t.Errorf)
		})
	}
}

func needLongForm(t *testing.T) {
	t.Helper()
	if !*longForm {
		t.Skip("needs -long")
	}
}
