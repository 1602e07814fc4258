package clustertime

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// wantNoneAhead checks that no node would end a lease early.
func (m *model) wantNoneAhead(when string) {
	m.t.Helper()
	for _, x := range m.machines {
		c := x.clock.Load()
		if c == nil {
			continue
		}
		if ahead := time.Until(c.Time()); ahead > roundTimeout {
			m.t.Fatalf("%s: the cluster time of node %s is %v ahead, want it not ahead", when, x.id, ahead)
		}
	}
}

func TestAMinorityThatStartsAloneContinuesFromTheSavedTime(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 5} {
		onModel(t, nodes, nodes, func(m *model) {
			minority := m.machines[:nodes/2]
			m.halt(m.machines...)
			for _, x := range minority {
				x.skew.Store(int64(year))
			}
			m.start(minority...)
			m.wantTimes("alone", -savePeriod/2, -savePeriod/2, savePeriod/2)
			m.start(m.machines[nodes/2:]...)
			time.Sleep(time.Minute)
			m.wantNoneAhead("with the others")
		})
	}
}

func TestARunningNodeOutweighsTheClocksOfStartingNodes(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ nodes, voters int }{
		"it votes":         {nodes: 3, voters: 3},
		"it does not vote": {nodes: 4, voters: 3},
	} {
		t.Run(name, func(t *testing.T) {
			onModel(t, tc.nodes, tc.voters, func(m *model) {
				restarted := m.machines[:tc.nodes-1]
				m.machines[tc.nodes-1].lag.Store(int64(2 * startWait))
				m.halt(restarted...)
				m.setClocks(year)
				m.start(restarted...)
				time.Sleep(time.Minute)
				m.wantTimes("after the restart", 0, year, precision)
			})
		})
	}
}

// The first map has only the node that formed the cluster.
func TestTheVotersOfAnOldMapDecideNothing(t *testing.T) {
	t.Parallel()
	onModel(t, 3, 3, func(m *model) {
		founder, joiner := m.machines[0], m.machines[2]
		m.epoch.Store(5)
		m.halt(founder, joiner)
		founder.skew.Store(int64(year))
		founder.boot(m.configOf(founder))
		cfg := m.configOf(joiner)
		cfg.Voters = func() []string { return m.ids[:1] }
		cfg.Nodes = cfg.Voters
		cfg.Offset = func() (time.Duration, uint64) { return 0, 1 }
		joiner.boot(cfg).Start(m.t.Context())
		m.wantNoneAhead("after the start")
	})
}

func TestANodeThatHasLostItsMapContinuesFromTheSavedTime(t *testing.T) {
	t.Parallel()
	onModel(t, 1, 1, func(m *model) {
		m.setClocks(year)
		time.Sleep(time.Minute)
		m.halt(m.machines...)
		m.offset.Store(0)
		m.epoch.Store(0)
		m.start(m.machines...)
		m.wantNoneAhead("after the start")
		time.Sleep(time.Second)
		if got := time.Until(m.machines[0].clock.Load().Time()) + time.Duration(m.offset.Load()); (got - year).Abs() > precision {
			m.t.Errorf("wall time is %v ahead, want %v", got, year)
		}
	})
}

// A minority of the clocks is wrong alike. Nodes start in any order, and some are slow or cut off meanwhile.
func TestNoOrderOfStartsLetsAMinorityAdvanceTheTime(t *testing.T) {
	t.Parallel()
	skews := []time.Duration{30 * time.Second, 2 * time.Hour, year, -2 * time.Hour}
	lags := []time.Duration{0, 0, startWait, cutOff}
	for seed := range uint64(60) {
		nodes := 3 + int(seed%5)
		voters := min(nodes-1+nodes%2, 5)
		onModel(t, nodes, voters, func(m *model) {
			random := rand.New(rand.NewPCG(seed, 0))
			when := fmt.Sprintf("seed %d", seed)
			restarted := random.Perm(nodes)[:1+random.IntN(nodes)]
			for _, i := range restarted {
				m.halt(m.machines[i])
			}
			skew := skews[random.IntN(len(skews))]
			for _, i := range random.Perm(nodes)[:voters/2] {
				m.machines[i].skew.Store(int64(skew))
			}
			for _, x := range m.machines {
				x.lag.Store(int64(lags[random.IntN(len(lags))]))
			}
			for _, i := range restarted {
				time.Sleep(time.Duration(random.IntN(5)) * time.Second)
				m.start(m.machines[i])
				m.wantNoneAhead(when)
			}
			for _, x := range m.machines {
				x.lag.Store(0)
			}
			time.Sleep(time.Minute)
			m.wantNoneAhead(when)
		})
	}
}
