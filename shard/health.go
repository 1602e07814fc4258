package shard

import (
	"slices"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/health"
)

// The public names of package health, which has the diagnosis. See docs/decisions/0026-one-diagnosis.md.

// Health is the state of a cluster, from [Diagnose]. Its field Problems has the worst first. Its method State returns Healthy, Degraded
// or Unavailable, and String adds the worst problem.
type Health = health.Health

// Problem is a state that needs a person: a Cause, with its Groups and Nodes. Its method String says what is wrong and what to do.
type Problem = health.Problem

// Cause is the kind of a problem. Its method Name returns its name in metrics.
type Cause = health.Cause

// The states of a cluster.
const (
	Healthy     = health.Healthy     // nothing needs a person, and any one node may stop
	Degraded    = health.Degraded    // all requests are served, but something needs a person
	Unavailable = health.Unavailable // a group takes no writes
)

// The causes. From the first to NoSpace, a group takes no writes. [Causes] has their order.
const (
	Unformed       = health.Unformed // the first node of a new cluster waits for the others
	NoMajority     = health.NoMajority
	NoLeader       = health.NoLeader
	NoSpace        = health.NoSpace // the disk of a node is full, and the group takes no writes
	Quarantine     = health.Quarantine
	DataLost       = health.DataLost // and not yet copied to other nodes
	DiskFails      = health.DiskFails
	DiskFull       = health.DiskFull // on some nodes
	DiskSlow       = health.DiskSlow
	BadCertificate = health.BadCertificate // it has ended, or ends soon
	Silent         = health.Silent
	ClocksDiffer   = health.ClocksDiffer
	RecordMemory   = health.RecordMemory // the records of a node nearly fill its memory
	ClientMemory   = health.ClientMemory // so do its clients
	ManyClients    = health.ManyClients
	MuchProtected  = health.MuchProtected
	ManySessions   = health.ManySessions
	Behind         = health.Behind
	HotKey         = health.HotKey    // gets most requests of a node; the cluster stays healthy
	FewCopies      = health.FewCopies // a group has fewer replicas than it should have
	Stopping       = health.Stopping
)

// Causes returns all causes, the worst first.
func Causes() []Cause { return health.Causes() }

// Diagnose finds out what is wrong with a cluster, from the status of its nodes. If a node is
// missing in answers, it was not asked. Then Diagnose does not judge it, nor the groups in which it
// votes. If a node was asked and did not answer, it is down.
func Diagnose(m placement.Map, answers []op.NodeStatus) Health { return health.Diagnose(m, answers) }

// Settled reports whether nothing moves, and nothing is about to. The map must be newer than the answers, and these must be
// from all nodes.
func Settled(m placement.Map, answers []op.NodeStatus) bool { return health.Settled(m, answers) }

// NewReport returns what [placement.Map.Next] has to know, from the status of all nodes.
func NewReport(answers []op.NodeStatus) placement.Report { return health.NewReport(answers) }

// Roughly returns a time in ms for people, such as "40 s", "4 min" or "3 h".
func Roughly(ms int64) string { return health.Roughly(ms) }

// Health returns the state of the cluster, as far as this node knows it.
func (n *Node) Health() Health { return n.health.Health() }

// Neighbours returns the other nodes that share a group or the zone with this one, or vote in the meta group.
func (n *Node) Neighbours() []string {
	return slices.DeleteFunc(health.Neighbours(n.cfg.ID, n.Map()), func(id string) bool { return id == n.cfg.ID })
}

// Shortage says why the cluster has fewer working replicas than it should have, as far as this node knows, or returns "".
func (n *Node) Shortage() string { return n.health.Shortage() }
