package peers

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

const (
	// StatusLife is the usual age limit of a status. After a failover, many clients ask at once.
	StatusLife = 100 * time.Millisecond
	// surveyTimeout bounds the wait for statuses. A slow node's last status stands in for as long.
	surveyTimeout = time.Second
)

// Survey caches the status of each node. It has one request in flight per node at most.
type Survey struct {
	set   *Set
	self  string
	fetch func(ctx context.Context, node string) clusterop.NodeStatus

	mu     sync.Mutex
	byNode map[string]*statusCache
}

type statusCache struct {
	last     *statusRequest // answered; nil before the first answer
	inFlight *statusRequest
	next     *statusRequest // for callers to whom inFlight is too old
}

type statusRequest struct {
	node   string
	sent   time.Time
	done   chan struct{}
	status clusterop.NodeStatus // set before done is closed
}

// NewSurvey returns an empty cache. fetch asks a node, which may be self. The status of a node that does not answer has no replicas.
func NewSurvey(set *Set, self string, fetch func(ctx context.Context, node string) clusterop.NodeStatus) *Survey {
	return &Survey{set: set, self: self, fetch: fetch, byNode: map[string]*statusCache{}}
}

// Statuses returns the statuses of all nodes, younger than maxAge. That of a slow node is older or missing, unless the node may lead one
// of the groups: then Statuses waits for it. The caller must not change their replicas.
func (s *Survey) Statuses(ctx context.Context, maxAge time.Duration, groups []uint64) []clusterop.NodeStatus {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	var statuses []clusterop.NodeStatus
	var late []*statusRequest
	for _, request := range s.requestAll(maxAge) {
		answered := s.set.Await(ctx, request.node, request.done)
		if answered {
			statuses = append(statuses, request.status)
		} else if s.set.Reachable(request.node) {
			late = append(late, request)
		}
	}
	for _, request := range late {
		if !allLed(statuses, groups) {
			select {
			case <-request.done:
			case <-ctx.Done():
			}
		}
		statuses = append(statuses, s.recentStatus(request.node))
	}
	return statuses
}

func (s *Survey) requestAll(maxAge time.Duration) (requests []*statusRequest) {
	nodes := append([]string{s.self}, s.set.Others()...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.byNode) > len(nodes) {
		maps.DeleteFunc(s.byNode, func(node string, _ *statusCache) bool { return !slices.Contains(nodes, node) })
	}
	for _, node := range nodes {
		requests = append(requests, s.requestLocked(node, maxAge))
	}
	return requests
}

// requestLocked returns a request that is younger than maxAge. It renews a status at half of that age, so steady callers never wait.
func (s *Survey) requestLocked(node string, maxAge time.Duration) *statusRequest {
	cache := s.byNode[node]
	if cache == nil {
		cache = new(statusCache)
		s.byNode[node] = cache
	}
	if cache.last.youngerThan(maxAge / 2) {
		return cache.last
	}
	idle := cache.inFlight == nil
	if idle {
		s.sendLocked(cache, newStatusRequest(node))
	}
	switch {
	case cache.last.youngerThan(maxAge):
		return cache.last
	case idle || cache.inFlight.youngerThan(maxAge):
		return cache.inFlight
	case cache.next == nil:
		cache.next = newStatusRequest(node)
	}
	return cache.next
}

func newStatusRequest(node string) *statusRequest {
	return &statusRequest{node: node, done: make(chan struct{})}
}

func (r *statusRequest) youngerThan(age time.Duration) bool {
	return r != nil && time.Since(r.sent) < age
}

func (s *Survey) sendLocked(cache *statusCache, request *statusRequest) {
	request.sent = time.Now()
	cache.inFlight = request
	s.set.Go(func(ctx context.Context) {
		request.status = s.timedFetch(ctx, request.node)
		s.mu.Lock()
		defer s.mu.Unlock()
		next := cache.next
		*cache = statusCache{last: request}
		close(request.done)
		if next != nil {
			s.sendLocked(cache, next)
		}
	})
}

func (s *Survey) timedFetch(ctx context.Context, node string) clusterop.NodeStatus {
	if node != s.self {
		endCall := s.set.timeCall(node)
		defer endCall()
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	return s.fetch(ctx, node)
}

func (s *Survey) recentStatus(node string) clusterop.NodeStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	cache := s.byNode[node]
	if cache == nil || !cache.last.youngerThan(surveyTimeout) {
		return clusterop.NodeStatus{Node: node}
	}
	return cache.last.status
}

// Replica is the status of a replica, with that of its node.
type Replica struct {
	clusterop.ReplicaStatus
	Node string
}

// Leads reports whether the replica is its group's leader.
func (r Replica) Leads() bool { return r.Role == "leader" }

func (r Replica) aheadOf(other Replica) bool {
	if r.Leads() != other.Leads() {
		return r.Leads()
	}
	return r.Term > other.Term || r.Term == other.Term && r.Applied > other.Applied
}

// FirstReplicas returns the leader of each group. If a group has none, it returns the most recent replica that has the records.
func FirstReplicas(nodes []clusterop.NodeStatus) map[uint64]Replica {
	first := map[uint64]Replica{}
	for _, node := range nodes {
		for _, status := range node.Replicas {
			if status.Cold || status.Waking {
				continue
			}
			replica := Replica{status, node.Node}
			if best, known := first[status.Group]; !known || replica.aheadOf(best) {
				first[status.Group] = replica
			}
		}
	}
	return first
}

func allLed(nodes []clusterop.NodeStatus, groups []uint64) bool {
	first := FirstReplicas(nodes)
	return !slices.ContainsFunc(groups, func(group uint64) bool { return !first[group].Leads() })
}
