package redisclients

import (
	"flag"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestRecovery has one cluster for each mode, with TLS and a password. All clients of a mode go through the same faults. No program is
// restarted. recovery_programs_test.go lists the clients, and recovery_audit_test.go checks their reports.

var (
	chosenFaults  = flag.String("faults", "move,split,drain,silent,kill,restart", "the `list` of faults in TestRecovery")
	faultRounds   = flag.Int("failovers", 1, "how often TestRecovery repeats the faults silent and kill")
	recoveryLimit = flag.Duration("recovery", patience, "how long TestRecovery waits for the clients after a fault")
)

// mode is the way in which clients find the nodes.
type mode string

const (
	sentinelMode mode = "sentinel"
	portMode     mode = "port"  // one cluster port for each node
	rangeMode    mode = "range" // one for each replica
	plainMode    mode = "plain" // the Redis port of one node
)

func (m mode) isCluster() bool { return slices.Contains(clusterModes, m) }

var (
	allModes     = []mode{sentinelMode, portMode, rangeMode}
	clusterModes = []mode{portMode, rangeMode}
)

type fault string

const (
	startup fault = "startup" // the time before the first fault
	move    fault = "move"    // of a leader
	split   fault = "split"
	drain   fault = "drain" // and removal of a master
	silent  fault = "silent"
	kill    fault = "kill"
	restart fault = "restart" // of all nodes in turn
)

// plannedChanges are the faults in which no serving node stops.
var plannedChanges = []fault{startup, move, split, drain}

// system is Ringraft, or Redis as the control.
type system interface {
	access() access
	members() []*fleetNode
	master() *fleetNode // of the first shard channel
	start(*fleetNode)
	awaitHealth()
	moveLeader()
	split()
	drainMaster()
}

// injector is a system with faults of its own.
type injector interface{ inject(*trial, fault) }

func TestRecovery(t *testing.T) {
	t.Parallel()
	for _, m := range allModes {
		t.Run(string(m), func(t *testing.T) {
			t.Parallel()
			programs := installPrograms(t, chosenPrograms(t, m))
			if len(programs) == 0 {
				t.Skip("no client is chosen")
			}
			faults := planFaults(m)
			if *comparedRedis != "" {
				runTrial(t, startControl(t, *comparedRedis, m), programs, faults, t.Logf) // Redis may lose writes, and its replicas lag
				return
			}
			s := startRingraft(t, m, slices.Contains(faults, drain))
			runTrial(t, s, programs, faults, t.Errorf)
			s.checkAfterwards()
		})
	}
}

func planFaults(m mode) (plan []fault) {
	for name := range strings.SplitSeq(*chosenFaults, ",") {
		f := fault(name)
		times := 1
		if f == silent || f == kill {
			times = *faultRounds
		} else if f == restart && m == rangeMode {
			times = 2 // the second one meets clients whose replicas have been masters
		}
		plan = append(plan, slices.Repeat([]fault{f}, times)...)
	}
	return plan
}

// trial is the run of one mode.
type trial struct {
	t      *testing.T
	system system
	audit  *audit
	jobs   []*job
	limit  time.Duration // of a wait for the clients
}

// runTrial fails the test if a client does not recover. It passes the findings of the audit to complain.
func runTrial(t *testing.T, s system, programs []program, faults []fault, complain func(string, ...any)) {
	way := s.access()
	r := &trial{t: t, system: s, audit: newAudit(way.mode, programs), limit: patience}
	stopPublishing := publishNews(t, way, r.audit.nextMessage)
	defer stopPublishing()
	defer func() {
		t.Log("\n" + r.audit.summary())
		for _, finding := range r.audit.conclude() {
			complain("%s", finding)
		}
	}()
	for _, p := range programs {
		r.jobs = append(r.jobs, p.begin(t, p.access(s), r.audit))
	}
	r.awaitRecovery("at the start", "")
	r.limit = *recoveryLimit
	for _, f := range faults {
		began := time.Now()
		r.audit.beginFault(f)
		r.inject(f)
		s.awaitHealth()
		r.awaitRecovery("after "+string(f), "")
		t.Logf("%s: %v", f, time.Since(began).Round(100*time.Millisecond))
	}
	finishAll(t, r.jobs)
	writes := r.audit.acknowledgedWrites()
	for _, p := range programs {
		reader := open(t, p.access(s).connect(patience))
		for _, c := range p.clients {
			lost, late := auditWrites(t, reader, c.name, writes[c.name])
			if lost != nil {
				complain("%v", lost)
			}
			if late != nil && !c.resends && slices.Contains(c.activities, "writes") {
				complain("%v", late)
			}
		}
	}
}

func (r *trial) inject(f fault) {
	s := r.system
	if own, ok := s.(injector); ok {
		own.inject(r, f)
		return
	}
	switch f {
	case move:
		s.moveLeader()
	case split:
		s.split()
	case drain:
		s.drainMaster()
	case silent:
		whileSilent(r.t, s.master().process.Pid(), func() { r.awaitRecovery("while a master is silent", silent) })
	case kill:
		n := s.master()
		n.process.Kill()
		r.awaitRecovery("while a master is dead", kill)
		s.start(n)
	case restart:
		r.restartAll()
	default:
		r.t.Fatalf("-faults: there is no fault %q", f)
	}
}

// restartAll begins with a master, which stays down until the clients work without it.
func (r *trial) restartAll() {
	s := r.system
	first := s.master()
	first.process.signal(syscall.SIGTERM).ends(0)
	r.awaitRecovery("while a master is stopped", kill)
	s.start(first)
	for _, n := range s.members() {
		if n != first {
			s.awaitHealth()
			n.process.signal(syscall.SIGTERM).ends(0)
			s.start(n)
		}
	}
}

// awaitRecovery waits until each activity has done new work. outage is the fault that still lasts, if any.
func (r *trial) awaitRecovery(when string, outage fault) {
	r.audit.demandProgress(outage)
	deadline := time.Now().Add(r.limit)
	for !r.audit.hasProgressed() && time.Now().Before(deadline) {
		for _, j := range r.jobs {
			j.mustRun(r.t)
		}
		<-time.After(50 * time.Millisecond)
	}
	for _, stalled := range r.audit.abandonStalled() {
		r.t.Errorf("no progress for %v %s: %s", r.limit, when, stalled)
	}
}
