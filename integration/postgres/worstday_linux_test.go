package postgres

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/transport/certs"
)

func TestMain(m *testing.M) {
	if os.Getenv(appVariable) == "" {
		suite.Main(m)
		return
	}
	var cfg appConfig
	if err := json.Unmarshal([]byte(os.Getenv(appVariable)), &cfg); err != nil {
		log.Fatal(err)
	}
	if err := runApp(cfg); err != nil {
		log.Fatal(err)
	}
}

const (
	rows    = 5000
	changed = 500
	burst   = 50_000
)

// shop is a database, a cluster with TLS, and applications whose user has only the keys of the shop.
type shop struct {
	t       *testing.T
	db      *database
	cluster *livecluster.Cluster
	certs   string
	apps    []*appProcess
}

func TestTheDatabaseSurvivesItsWorstDay(t *testing.T) {
	s := openShop(t)
	s.wantLoads("an empty cache", rows, rows, func() { s.read(s.apps, rows, 200, 0.002) })
	s.wantLoads("a full cache", 0, 0, func() { s.read(s.apps, rows, 200, 0) })
	s.wantLoads("a failover", changed, changed*len(s.apps), s.failOver)
	s.cut()
	s.wantLoads("a killed process", 2, 2, s.killALoader)
	s.deploy()
	s.wantLoads("a burst of hits", 0, 0, func() { s.read(s.apps[:1], rows, burst, 0.002) })
	check(t, s.apps[1].do(order{Clear: true}))
	s.wantLoads("a burst of misses", rows, rows, func() { s.read(s.apps[:2], rows, burst, 0.002) })
}

func openShop(t *testing.T) *shop {
	s := &shop{t: t, db: startDatabase(t), cluster: livecluster.New(t, 3, "--cache")}
	authority := issuer.New(t)
	s.certs = authority.Issue(certs.Name{User: "shop"}, time.Hour)
	s.cluster.Admin = authority.Issue(certs.Name{User: "ops"}, time.Hour)
	var err error
	s.cluster.TLS, err = client.LoadCerts(s.cluster.Admin, nil)
	check(t, err)
	for _, n := range s.cluster.Nodes {
		host, _, _ := net.SplitHostPort(n.Native)
		n.Args = append(n.Args, "--certs", authority.Issue(certs.Name{Node: n.ID}, time.Hour, host))
		n.Start()
	}
	s.cluster.Connect()
	s.cluster.CommandLine().Want(nil, "user", "add", "ops", "--may", "admin")
	s.cluster.CommandLine().Want(nil, "user", "add", "shop", "--writes", "shop:")
	for range 4 {
		s.apps = append(s.apps, s.startApp(false))
	}
	return s
}

func (s *shop) wantLoads(what string, least, most int, action func()) {
	s.t.Helper()
	before, began := s.db.loads(), time.Now()
	action()
	loads := s.db.loads() - before
	s.t.Logf("%s: %d queries in %v", what, loads, time.Since(began).Round(time.Millisecond))
	if loads < least || loads > most {
		s.t.Errorf("%s: want %d to %d queries", what, least, most)
	}
}

// read lets each application check the first rows, all at once.
func (s *shop) read(apps []*appProcess, rows, callers int, seconds float64) {
	s.t.Helper()
	s.startReading(apps, rows, callers, seconds)()
}

func (s *shop) startReading(apps []*appProcess, rows, callers int, seconds float64) (wait func()) {
	o := order{Versions: s.db.versions(rows), Callers: callers, Seconds: seconds}
	var all sync.WaitGroup
	for _, a := range apps {
		all.Go(func() {
			if err := a.do(o); err != nil {
				s.t.Error(err)
			}
		})
	}
	return all.Wait
}

func (s *shop) awaitLoads(atLeast int) {
	suite.Eventually(s.t, "the loads have begun", func() error {
		if n := s.db.loads(); n < atLeast {
			return fmt.Errorf("%d of %d", n, atLeast)
		}
		return nil
	})
}

// failOver kills the leader while the changed rows are being loaded.
func (s *shop) failOver() {
	check(s.t, s.apps[0].do(order{Update: changed}))
	leader, before := s.cluster.Leader(1), s.db.loads()
	wait := s.startReading(s.apps, rows, 50, 0.2)
	s.awaitLoads(before + 50)
	leader.Kill()
	wait()
	leader.Start()
	s.cluster.WaitCaughtUp()
}

// cut lets one application load for itself, while the others change rows.
func (s *shop) cut() {
	alone := s.apps[:1]
	check(s.t, alone[0].do(order{SwitchCut: true}))
	check(s.t, s.apps[1].do(order{Update: 16}))
	s.wantLoads("a process that is cut off", 16, 2*16, func() { s.read(alone, 16, 1600, 0.5) })
	s.wantLoads("the others beside it", 16, 16, func() { s.read(s.apps[1:], rows, 200, 0) })
	if alone[0].do(order{Clear: true}) == nil {
		s.t.Error("a process that is cut off has cleared the cache")
	}
	check(s.t, alone[0].do(order{SwitchCut: true}))
	suite.Eventually(s.t, "the process has its cache again", func() error {
		before := s.db.loads()
		s.read(alone, 16, 16, 0)
		if s.db.loads() > before {
			return errors.New("it still loads")
		}
		return nil
	})
}

// killALoader kills a process for whose load the others wait.
func (s *shop) killALoader() {
	check(s.t, s.apps[1].do(order{Update: 1}))
	victim, before := s.apps[0], s.db.loads()
	check(s.t, victim.orders.Encode(order{Versions: s.db.versions(1), Callers: 1, Seconds: 50}))
	s.awaitLoads(before + 1)
	wait := s.startReading(s.apps[1:], 1, 100, 0.5)
	victim.Kill()
	wait()
	s.apps[0] = s.startApp(false)
}

// deploy replaces one application after the other with one whose rows have another type.
func (s *shop) deploy() {
	for i := range s.apps {
		s.apps[i].Kill()
		s.apps[i] = s.startApp(true)
		s.wantLoads(fmt.Sprintf("%d new applications", i+1), 0, changed*len(s.apps), func() { s.read(s.apps, changed, 100, 0.002) })
	}
	s.wantLoads("after the deploy", rows-changed, rows-changed, func() { s.read(s.apps, rows, 200, 0.002) })
}

type appProcess struct {
	*cluster.Process
	orders  *json.Encoder
	answers *json.Decoder
}

func (s *shop) startApp(isNewRelease bool) *appProcess {
	cfg, err := json.Marshal(appConfig{Endpoints: s.cluster.Endpoints(), Certs: s.certs, Database: s.db.url, IsNewRelease: isNewRelease})
	check(s.t, err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), appVariable+"="+string(cfg))
	in, err := cmd.StdinPipe()
	check(s.t, err)
	out, err := cmd.StdoutPipe()
	check(s.t, err)
	return &appProcess{Process: cluster.Run(s.t, cmd), orders: json.NewEncoder(in), answers: json.NewDecoder(out)}
}

func (a *appProcess) do(o order) error {
	var answer string
	err := a.orders.Encode(o)
	if err == nil {
		err = a.answers.Decode(&answer)
	}
	if err != nil || answer != "<nil>" {
		return fmt.Errorf("the application answers %q, %v. Its log:\n%s", answer, err, cluster.Tail(a.Log()))
	}
	return nil
}
