package redisclients

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// pythonEnvironment returns the interpreter that has the packages of testdata/libraries/requirements.txt.
var pythonEnvironment = sync.OnceValues(func() (string, error) {
	if err := exec.Command("python3", "-c", "import ensurepip").Run(); err != nil {
		return "", fmt.Errorf("%w: python3 with venv", errNotInstalled)
	}
	var messages strings.Builder
	install := exec.Command("../../.ci/venv")
	install.Stderr = &messages
	interpreter, err := install.Output()
	if err != nil {
		return "", fmt.Errorf(".ci/venv: %w\n%s", err, &messages)
	}
	return strings.TrimSpace(string(interpreter)), nil
})

func installPython() error {
	_, err := pythonEnvironment()
	return err
}

func pythonPrograms() []program {
	shared := program{name: "Python", install: installPython, work: python("recovery_clients.py"), tenant: true, clients: pythonClients()}
	return append(pythonQueues(), shared)
}

// In a cluster, the documented options of redis-py are its defaults.
func pythonClients() []client {
	withSentinel := []mode{sentinelMode}
	atRange := []mode{rangeMode}
	silence := []fault{silent}
	outages := []fault{silent, kill}
	glide := []string{"writes", "reads", "messages", "shard-messages"}
	async := slices.Concat(glide, []string{"locks"})
	threaded := []string{"writes", "reads", "messages", "locks", "batches"}
	sharded := slices.Concat(threaded, []string{"shard-messages"})
	return []client{
		{name: "redis-py-sync", modes: withSentinel, activities: threaded, subscribersWaitOut: silence},
		{name: "redis-py-sync-defaults", modes: withSentinel, activities: threaded, subscribersWaitOut: silence},
		{name: "redis-py-sync", modes: clusterModes, short: clusterModes, activities: threaded, errorFree: plannedChanges, subscribersWaitOut: outages},
		{name: "redis-py-sync-shards", modes: clusterModes, activities: sharded, subscribersWaitOut: outages, overlaps: true,
			stalls: map[string]fault{"shard-messages": split}},
		{name: "redis-py-asyncio", modes: clusterModes, activities: async, subscribersWaitOut: outages, overlaps: true},
		{name: "redis-py-asyncio", modes: withSentinel, short: withSentinel, activities: async, subscribersWaitOut: silence},
		{name: "redis-py-asyncio-defaults", modes: withSentinel, activities: async, subscribersWaitOut: silence},
		{name: "glide", modes: clusterModes, short: atRange, activities: glide, waitsOut: silence, overlaps: true},
		{name: "glide-defaults", modes: clusterModes, activities: glide, waitsOut: silence, overlaps: true},
		{name: "django", modes: withSentinel, short: withSentinel, activities: []string{"cache"}},
		{name: "django-defaults", modes: withSentinel, activities: []string{"cache"}},
	}
}

// pythonQueues have a worker each. Only Dramatiq can use Redis Cluster.
func pythonQueues() (all []program) {
	withSentinel := []mode{sentinelMode}
	silence := []fault{silent}
	for _, c := range []client{
		{name: "celery", modes: withSentinel, waitsOut: silence},
		{name: "celery-defaults", modes: withSentinel, waitsOut: silence},
		{name: "dramatiq", modes: allModes, short: withSentinel},
		{name: "dramatiq-defaults", modes: withSentinel},
		{name: "rq", modes: withSentinel, waitsOut: silence},
		{name: "rq-defaults", modes: withSentinel, stalls: map[string]fault{"jobs": move}}, // its worker exits if a connection breaks during a job
	} {
		c.activities = []string{"jobs"}
		file := "recovery_" + strings.TrimSuffix(c.name, "-defaults") + ".py"
		all = append(all, program{name: c.name, install: installPython, work: python(file), tenant: true, clients: []client{c}})
	}
	return all
}

// python returns the work of a program in testdata/libraries.
func python(args ...string) work {
	return func(until context.Context, address string, j *job) error {
		interpreter, err := pythonEnvironment()
		if err != nil {
			return err
		}
		return script(append([]string{interpreter}, args...)...)(until, address, j)
	}
}

func TestGlideReadsInItsZone(t *testing.T) {
	t.Parallel()
	need(t, installPython)
	s := startRingraft(t, rangeMode, false)
	s.run("cluster", "watch", "--until-settled")
	near := s.nodes[(slices.Index(s.nodes, s.master())+1)%nodes]
	j := library{name: "valkey-glide", work: python("glide_zone.py", near.id), login: s.admin}.begin(t, s.nodes[0].cluster)
	select {
	case <-j.ended:
	case <-time.After(patience):
	}
	finishAll(t, []*job{j})
	stats, err := s.do(near, "INFO", "commandstats").Text()
	if !strings.Contains(stats, "cmdstat_strlen:calls=100,") {
		t.Errorf("the follower in the client's zone reports %q, %v; want all 100 reads", stats, err)
	}
}
