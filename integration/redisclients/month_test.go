package redisclients

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// An operator's month: routine work on a nearly full cluster, while job libraries use it through Sentinel. month_tasks_test.go has the work.

var (
	monthSeed  = flag.Uint64("seed", 5, "the seed of TestAnOperatorsMonth; 0 draws one. The default changes settings before the upgrade")
	monthWeeks = flag.Int("weeks", 1, "how often TestAnOperatorsMonth does each task; with more than 1, all current clients write too")
)

const (
	previousRelease = "8ddec087" // 1.5.0
	roomPerWeek     = 12 << 20   // bytes; the writers' sets grow with time
)

type month struct {
	*fleet
	random   *rand.Rand
	current  string // the program of this commit
	capacity int    // the flag --maxmemory
	app      login  // of the workers
	witness  bool   // one node becomes one

	data     *monthData
	settings map[string]string      // as the operator has set them
	revoked  []string               // former passwords of the administrator
	password atomic.Pointer[string] // the present one, for a client that follows its changes

	workers, writers []*job
}

// TestAnOperatorsMonth checks after each task that no key is lost, no setting has reverted, and no worker has exited.
func TestAnOperatorsMonth(t *testing.T) {
	t.Parallel()
	runMonth(t, false)
}

// TestAnOperatorsMonthWithAWitness makes the master a witness after the upgrade.
func TestAnOperatorsMonthWithAWitness(t *testing.T) {
	t.Parallel()
	runMonth(t, true)
}

func runMonth(t *testing.T, witness bool) {
	needPackages(t)
	need(t, installPython)
	seed := *monthSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("repeat with -seed %d -weeks %d", seed, *monthWeeks)
	tasks := planMonth(rand.New(rand.NewPCG(seed, 0)), *monthWeeks)
	m := startMonth(t, seed)
	m.witness = witness
	defer m.finish() // before the nodes end
	began := time.Now()
	for _, task := range tasks {
		t.Logf("%3.0f s: %s", time.Since(began).Seconds(), task.name)
		task.do(m)
		m.awaitHealth()
		allProceed(t, m.jobs())
		m.checkSettings()
		m.checkData(m.anyNode())
	}
	for _, n := range m.nodes {
		m.checkData(n)
	}
}

// finish checks that all jobs are done, and all acknowledged writes are there.
func (m *month) finish() {
	t := m.t
	finishAll(t, m.jobs())
	if t.Failed() {
		return
	}
	c := m.master().connect(m.admin)
	defer c.Close()
	for _, j := range m.writers {
		if err := errors.Join(auditWrites(t, c, j.name, int(j.done.Load()))); err != nil {
			t.Error(err)
		}
	}
	for _, j := range m.jobs() {
		t.Logf("%s: %d done, longest pause %v", j.name, j.done.Load(), j.pauses.takeLongest().Round(time.Millisecond))
	}
}

// startMonth starts three nodes of the previous release, fills them, and starts the workers.
func startMonth(t *testing.T, seed uint64) *month {
	current := buildWithSkewedClocks(t)
	m := &month{random: rand.New(rand.NewPCG(seed, 1)), current: current, capacity: *monthWeeks * roomPerWeek}
	m.settings = map[string]string{"maxmemory": strconv.Itoa(m.capacity)}
	m.fleet = startFleet(t, cluster.ProgramAt(t, previousRelease), nodes, "--maxmemory", m.settings["maxmemory"])
	c := m.master().connect(m.admin)
	defer c.Close()
	m.data = fillCluster(t, c, rand.New(rand.NewPCG(seed, 2)))
	t.Logf("%d strings, a list of %d, a stream of %d", len(m.data.strings), len(m.data.list), len(m.data.stream))

	m.app = m.admin
	m.app.user = "app"
	m.app.password = "the-password-of-workers"
	m.administer("ACL", "SETUSER", m.app.user, "on", ">"+m.app.password, "~*", "&*", "+@all")
	m.logInEverywhere()
	m.password.Store(new(m.admin.password))
	m.workers = m.begin(library{name: "Celery", work: python("celery_sentinel.py")}, library{name: "BullMQ", work: nodeJS("bullmq-sentinel.js")})
	m.writers = m.begin(library{name: "rueidis without a cache", work: rueidisWriter(func(o *rueidis.ClientOption) {
		o.DisableCache = true
		o.AuthCredentialsFn = func(rueidis.AuthCredentialsContext) (rueidis.AuthCredentials, error) {
			return rueidis.AuthCredentials{Password: *m.password.Load()}, nil
		}
	})})
	allProceed(t, m.jobs())
	return m
}

func (m *month) begin(libraries ...library) (jobs []*job) {
	for _, l := range libraries {
		l.login = m.app
		jobs = append(jobs, l.begin(m.t, strings.Join(m.sentinels(), ",")))
	}
	return jobs
}

func (m *month) jobs() []*job { return slices.Concat(m.workers, m.writers) }

func (m *month) anyNode() *fleetNode { return m.nodes[m.random.IntN(len(m.nodes))] }

// administer sends a command that may be repeated to some node.
func (m *month) administer(args ...any) {
	m.t.Helper()
	n := m.anyNode()
	eventually(m.t, fmt.Sprint(n.id, " accepts ", args[:3]), func() error { return m.do(n, args...).Err() })
}

// checkData tries again after an error, since an election can interrupt it. Nothing brings back a lost key.
func (m *month) checkData(n *fleetNode) {
	m.t.Helper()
	c := n.connect(m.admin)
	defer c.Close()
	eventually(m.t, n.id+" has the data", func() error { return m.data.compare(m.t.Context(), c) })
}

// checkSettings waits for each node, since a change takes a moment to reach it.
func (m *month) checkSettings() {
	m.t.Helper()
	for _, n := range m.nodes {
		c := n.connect(m.admin)
		defer c.Close()
		eventually(m.t, n.id+" has the settings", func() error { return m.compareSettings(c) })
	}
}

func (m *month) compareSettings(c *redis.Client) error {
	got, err := c.ConfigGet(m.t.Context(), "*").Result()
	if err != nil {
		return err
	}
	for name, want := range m.settings {
		if got[name] != want {
			return fmt.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
	for _, password := range m.revoked {
		if err := c.Do(m.t.Context(), "AUTH", password).Err(); !redis.HasErrorPrefix(err, "WRONGPASS") {
			return fmt.Errorf("the revoked password %q gets %v", password, err)
		}
	}
	return nil
}
