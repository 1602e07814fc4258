package redisclients

import (
	"flag"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	longForm      = flag.Bool("long", false, "TestRecovery runs each client in all its modes")
	chosenClients = flag.String("clients", "", "TestRecovery runs the clients that match this `expression`, in all their modes")
)

// program hosts clients. It gets $MODE, the names of the clients to start in $CLIENTS, the Sentinels or seeds in $ADDRESS, and the login.
type program struct {
	name    string
	install func() error // may be nil, and is called concurrently
	work    work
	tenant  bool // with Sentinel, it logs in as a user that has only the database $LOGIN_DB
	clients []client
}

// client is a library with one set of options.
type client struct {
	name       string
	modes      []mode
	short      []mode // those of the short form
	activities []string
	errorFree  []fault          // no call may fail
	waitsOut   []fault          // it need not work until the node is back. kill includes a stopped node
	stalls     map[string]fault // by activity: it may never recover from this fault, as with Redis

	subscribersWaitOut []fault // like waitsOut, but only for messages
	overlaps           bool    // while it moves a subscription, it listens at two nodes, as with Redis. Its duplicates must cease
	resends            bool    // it sends a command again after its call has timed out, as with Redis
}

func allPrograms() []program {
	return slices.Concat(
		writerPrograms(),
		goPrograms(),
		nodeJSPrograms(),
		pythonPrograms(),
		javaPrograms(),
	)
}

// chosenPrograms applies the flags.
func chosenPrograms(t *testing.T, m mode) (chosen []program) {
	names, err := regexp.Compile(*chosenClients)
	if err != nil {
		t.Fatal("-clients: ", err)
	}
	isLeftOut := func(c client) bool {
		inForm := *longForm || *chosenClients != "" || slices.Contains(c.short, m)
		return !inForm || !slices.Contains(c.modes, m) || !names.MatchString(c.name)
	}
	for _, p := range allPrograms() {
		p.clients = slices.DeleteFunc(slices.Clone(p.clients), isLeftOut)
		if len(p.clients) > 0 {
			chosen = append(chosen, p)
		}
	}
	return chosen
}

// installPrograms returns those that can run.
func installPrograms(t *testing.T, programs []program) (ready []program) {
	results := make([]error, len(programs))
	var installers sync.WaitGroup
	for i, p := range programs {
		if p.install != nil {
			installers.Go(func() { results[i] = p.install() })
		}
	}
	installers.Wait()
	for i, p := range programs {
		if isUsable(t, p.name, results[i]) {
			ready = append(ready, p)
		}
	}
	return ready
}

// TestInstall lets CI fill the caches of packages and of the compiler while other tests run.
func TestInstall(t *testing.T) {
	t.Parallel()
	for _, m := range allModes {
		installPrograms(t, chosenPrograms(t, m))
	}
	buildWithSkewedClocks(t)
}

func (p program) access(s system) access {
	way := s.access()
	if p.tenant && way.mode == sentinelMode {
		way.login = way.login.asTenant()
	}
	return way
}

func (p program) begin(t *testing.T, way access, a *audit) *job {
	l := library{name: p.name, work: p.work, login: way.login, mode: way.mode}
	for _, c := range p.clients {
		l.clients = append(l.clients, c.name)
	}
	l.record = func(line string) {
		if line == "done" { // of a writer, see sentinel_test.go
			line = p.name + " writes done"
		}
		a.record(line)
	}
	return l.begin(t, strings.Join(way.addresses, ","))
}
