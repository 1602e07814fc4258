package redisclients

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/transport"
	"github.com/ringraft/ringraft/transport/caller"
)

// ringraftOnNetwork is a fleet in a lab.
type ringraftOnNetwork struct {
	*ringraftSystem
	lab       *lab
	layout    layout
	dataNodes []*fleetNode
	bystander *fleetNode // no fault hits it. The clients of the plain port use it
	groups    int
}

func startRingraftOnNetwork(t *testing.T, l layout) *ringraftOnNetwork {
	s := &ringraftOnNetwork{lab: newLab(t), layout: l, groups: 1}
	if l.mode.isCluster() {
		s.groups = nodes // so each node leads one
	}
	f := newFleet(t, cluster.Program(t), "--groups", fmt.Sprint(s.groups))
	f.mode = l.mode
	f.spare = s.lab.machines
	s.ringraftSystem = &ringraftSystem{f}
	for range nodes {
		f.newNode()
	}
	s.dataNodes = f.nodes
	if l.witness {
		f.nodes[nodes-1].makeWitness()
		s.dataNodes = f.nodes[:nodes-1]
	}
	f.form(nodes)
	if l.witness {
		f.awaitWitness(f.nodes[nodes-1])
	}
	f.run("cluster", "watch", "--until-settled")
	s.chooseVictim()
	return s
}

func (s *ringraftOnNetwork) chooseVictim() {
	var leader *fleetNode
	eventually(s.t, "a node leads", func() error {
		i := slices.IndexFunc(s.dataNodes, func(n *fleetNode) bool { return len(s.ledBy(n)) > 0 })
		if i < 0 {
			return errors.New("none does")
		}
		leader = s.dataNodes[i]
		return nil
	})
	others := slices.DeleteFunc(slices.Clone(s.nodes), func(n *fleetNode) bool { return n == leader })
	s.lab.victim = leader.machine
	s.lab.partner = others[0].machine
	s.bystander = others[1]
}

func (s *ringraftOnNetwork) access() access {
	if s.mode == plainMode {
		return access{mode: plainMode, addresses: []string{s.bystander.redis}, login: s.admin}
	}
	return s.ringraftSystem.access()
}

// replicasOf asks a node about itself alone. So the answer waits for no broken link.
func (s *ringraftOnNetwork) replicasOf(n *fleetNode) ([]clusterop.ReplicaStatus, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
	defer cancel()
	conn, err := transport.Dial(ctx, n.native, transport.ConnConfig{TLS: s.admin.tls})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if _, err := caller.Ask(ctx, conn, clusterop.Login{Name: s.admin.user, Secret: s.admin.password}); err != nil {
		return nil, err
	}
	res, err := caller.Ask(ctx, conn, clusterop.Status{})
	if err != nil {
		return nil, err
	}
	var status []clusterop.NodeStatus
	if err := op.DecodeDetail(res.Detail, &status); err != nil {
		return nil, err
	}
	return status[0].Replicas, nil
}

// ledBy returns the data groups that some nodes lead, as far as they answer.
func (s *ringraftOnNetwork) ledBy(leaders ...*fleetNode) map[uint64]bool {
	groups := map[uint64]bool{}
	for _, n := range leaders {
		replicas, _ := s.replicasOf(n) // the callers ask again
		for _, r := range replicas {
			if r.Group != 0 && r.Role == "leader" {
				groups[r.Group] = true
			}
		}
	}
	return groups
}

func (s *ringraftOnNetwork) inject(r *trial, f fault) {
	if f == noisy {
		s.endureNoise()
		return
	}
	others := slices.DeleteFunc(slices.Clone(s.nodes), func(n *fleetNode) bool { return n.redis == s.lab.victim.redis })
	othersLead := func() bool { return len(s.ledBy(others...)) == s.groups }
	if othersLead() {
		s.t.Fatal("the leader has changed before the fault")
	}
	s.lab.breakNetwork(f)
	defer s.lab.network.Heal()
	for !othersLead() && time.Since(s.lab.began) < *faultTime {
		<-time.After(250 * time.Millisecond)
	}
	took := time.Since(s.lab.began)
	replaced := othersLead()
	if replaced {
		s.t.Logf("another node leads after %v", took.Round(100*time.Millisecond))
	}
	s.lab.outlast()
	if slices.Contains(leaderFaults, f) && !(replaced && othersLead()) {
		s.t.Errorf("the node with the fault leads after %v", *faultTime)
		return
	}
	r.awaitRecovery("during the fault", f)
}

// redisOnNetwork is the control: a Redis and a Sentinel on each machine of a lab.
type redisOnNetwork struct {
	*redisSentinel
	lab *lab
}

func startRedisOnNetwork(t *testing.T, program string) *redisOnNetwork {
	l := newLab(t)
	l.victim, l.partner = l.machines[0], l.machines[1]
	f := newFleet(t, cluster.Program(t))
	names := []string{"cert", "node", "redis"}
	for _, m := range l.machines {
		names = append(names, hostOf(m.redis))
	}
	f.run(names...)
	servers := redisServers{t: t, program: program, admin: f.admin, certs: filepath.Join(f.dir, "certs", "node-redis")}
	return &redisOnNetwork{startRedisSentinelOn(servers, l.machines), l}
}

func (s *redisOnNetwork) inject(_ *trial, f fault) {
	s.lab.breakNetwork(f)
	defer s.lab.network.Heal()
	s.lab.outlast()
}
