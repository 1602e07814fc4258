package shard

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/clusterid"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// This file serves cluster operations. Most of them become a command for the meta group. Those for users, certificates, hot keys and
// upgrades are here too. Backups and restores have their own files.
//
//   - At most maxClusterOps run at once, each with a deadline. Those that a client needs to connect never wait for them.
//   - spread.go decides for which nodes a change waits.
//
// See docs/decisions/0046-members.md and docs/decisions/0035-feature-levels.md.

// maxClusterOps is how many cluster operations a node handles at the same time.
const maxClusterOps = 32

// adminConfig has the dependencies of [newAdmin].
type adminConfig struct {
	self       string
	ctx        context.Context // ends with the node
	log        *slog.Logger
	clusterID  func() string
	peers      *peerClient
	health     *health.Monitor
	master     *masterTracker
	archiving  *archiving
	copies     *copyStore
	backups    *backups
	restores   *restores
	do         doFunc
	current    func() *placement.Map
	meta       func() *metaReplica
	handover   func(group uint64) *handover // nil if there is no replica here
	leader     func(group uint64) string
	changeMap  func(context.Context, meta.Command) meta.Result
	statuses   func(ctx context.Context, nodes []string) []op.NodeStatus
	wallTime   func() time.Time
	ownHotKeys func() op.NodeHotKeys // may be nil
}

// admin serves cluster operations.
type admin struct {
	adminConfig

	running tasks.Group // at most maxClusterOps
	slow    slowNodes
	refusal atomic.Int64 // ns since the Unix epoch: when a refused change was last logged
}

// newAdmin returns the part of a node that serves cluster operations.
func newAdmin(c adminConfig) *admin {
	return &admin{adminConfig: c, running: tasks.Group{Max: maxClusterOps}}
}

// close waits for the operations in progress. The node's context must have ended.
func (a *admin) close() error { return a.running.Close(context.Background()) }

// serve answers a cluster operation, on a goroutine of its own unless it takes no time.
func (a *admin) serve(req op.Request, reply op.Replier) {
	if op.Has(req.Op, op.AtOnce) {
		reply.Reply(a.run(a.ctx, req))
		return
	}
	started := a.running.Start(func() {
		ctx, cancel := context.WithTimeout(a.ctx, 2*consensus.WriteTimeout)
		defer cancel()
		res := a.run(ctx, req)
		a.logChange(req, res.Err)
		reply.Reply(res)
	})
	if !started {
		reply.Reply(op.Fail(op.Unavailable("%d cluster operations are in progress, the limit, or the node is stopping", maxClusterOps)))
	}
}

func (a *admin) run(ctx context.Context, req op.Request) op.Result {
	switch o := req.Op.(type) {
	case op.Hello:
		return a.hello(o, req.Epoch)
	case op.ClusterMap:
		if m := *a.current(); m.Epoch > o.Epoch {
			return op.Result{Detail: op.EncodeDetail(m.Public())}
		}
		return op.Result{}
	case op.Status:
		nodes := []string{a.self}
		if o.All {
			nodes = meta.NodeIDs(*a.current())
		}
		return op.Result{Detail: op.EncodeDetail(a.statuses(ctx, nodes))}
	case op.HotKeys:
		return op.Result{Detail: op.EncodeDetail(a.allHotKeys(ctx))}
	case op.Transfer:
		p := a.routeTransfer(ctx, o)
		return op.Result{Err: p.Err(), Version: p.Epoch, Detail: op.EncodeDetail(p.Leader)}
	case op.Upgrade:
		return a.upgrade(ctx)
	case op.Save:
		return a.backups.save(ctx, *a.current())
	case op.ReadSaved:
		part, err := a.copies.fetch(ctx, o)
		if err != nil {
			return op.Fail(op.Unavailable("%s, which has this part of the backup, does not answer: %v", o.Node, err))
		}
		return part.result()
	case op.Restore:
		return a.restores.restore(ctx, o)
	case op.RestorePoint:
		return a.archiving.servePoint(ctx, o, req.By)
	case op.RestorePrivate:
		return a.restorePrivate(ctx, o)
	case op.SetUser:
		return a.setUser(ctx, o, nil)
	case op.ChangeUser:
		return a.setUser(ctx, o.SetUser, &o.Before)
	case op.Invite:
		return a.invite(ctx, o)
	case op.Accept:
		return a.accept(ctx, o)
	case op.Revoke:
		return a.spread(ctx, meta.Command{Distrust: &placement.Certificate{Serial: o.Serial, Ends: o.Ends}})
	case op.ListUsers:
		return op.Result{Detail: op.EncodeDetail(accountsOf(*a.current()))}
	case op.History:
		return op.Result{Detail: op.EncodeDetail(a.meta().state.EventsAfter(o.After))}
	case op.SetNode:
		return a.setNode(ctx, o)
	case op.Recover:
		return a.recoverGroup(ctx, o)
	case op.SetGroups:
		return a.changeMap(ctx, meta.Command{Groups: o.Number}).OpResult()
	case op.SetReaders:
		return a.changeMap(ctx, meta.Command{Readers: &placement.ZoneReaders{Zone: o.Zone, Count: int(o.Count)}}).OpResult()
	case op.Pin:
		return a.changeMap(ctx, meta.Command{Pin: &meta.Pin{Key: o.Key, End: o.End}}).OpResult()
	case op.SetRule:
		return a.awaitSettings(ctx, a.changeMap(ctx, meta.Command{Rule: &o}))
	case op.BeginFlush:
		p := a.changeMap(ctx, meta.Command{Flush: &o})
		if p.Err() == nil {
			a.archiving.pointBeforeFlush(ctx, o)
		}
		return op.Result{Err: p.Err(), Detail: op.EncodeDetail(p.Rules)}
	case op.SetConfig:
		return a.setConfig(ctx, o)
	}
	return op.Fail(op.Invalid("code", "%s is not served", req.Op.Code()))
}

// setConfig changes a setting. It returns once the groups obey a new limit or policy, so that the client's next write meets it.
func (a *admin) setConfig(ctx context.Context, o op.SetConfig) op.Result {
	if o.Name == placement.ReplicasSetting {
		next, err := a.current().WithSetting(o.Name, o.Value)
		if err == nil && next.WantedCopies() >= a.current().WantedCopies() && next.LacksRoom(health.NewReport(a.statuses(ctx, meta.NodeIDs(next)))) {
			return op.Fail(op.Invalid(o.Name, "the nodes have no room for %s replicas of all records: add nodes or memory first", o.Value))
		}
	}
	if o.Name == placement.ArchiveSetting {
		return a.archiving.move(ctx, o.Value, a.meta().change)
	}
	if o.Name == placement.ArchiveRecipientSetting {
		if err := a.archiving.checkRecipients(o.Value); err != nil {
			return op.Fail(err)
		}
	}
	p := a.meta().change(ctx, meta.Command{Setting: &meta.Setting{Name: o.Name, Value: o.Value}})
	if o.Name == "maxmemory-policy" || o.Name == "maxmemory" {
		return a.awaitSettings(ctx, p)
	}
	return p.OpResult()
}

func (a *admin) hello(o op.Hello, clientFeatures uint64) op.Result {
	cluster := a.clusterID()
	if o.Cluster != "" && o.Cluster != cluster {
		return op.Fail(op.Invalid("cluster", "this node belongs to cluster %q, not to %q", cluster, o.Cluster))
	}
	if clusterid.Hash(cluster) == op.RedisHash && !compat.At(clientFeatures).RedisSlots {
		// Released clients report this kind at once, and try no other node.
		return op.Fail(&op.Error{Kind: op.KindForbidden, Message: "this client is too old for a cluster with Redis's slots: update the Go client or the ringraft program to a version after 1.2"})
	}
	return op.Result{Detail: op.EncodeDetail(op.Greeting{Cluster: cluster, Node: a.self, Epoch: a.current().Epoch})}
}

// routeTransfer sends a transfer to the leader of the group.
func (a *admin) routeTransfer(ctx context.Context, o op.Transfer) meta.Result {
	placed, ok := a.current().Group(o.Group)
	if !ok {
		return meta.Failed(op.Invalid("group", "%d does not exist", o.Group))
	}
	if o.To != "" && !slices.Contains(meta.NodesOf(placed), o.To) {
		return meta.Failed(op.Invalid("to", "%q has no vote in group %d", o.To, o.Group))
	}
	if slices.Contains(placed.Cold, o.To) {
		return meta.Failed(op.Invalid("to", "%s has a cold replica of group %d, which cannot lead", o.To, o.Group))
	}
	if why := a.health.ProblemOf(o.Group); why != "" { // answer at once: the caller repeats the request while it has time
		return meta.Failed(op.Unavailable("%s", why))
	}
	leader := a.leaderOf(ctx, placed)
	switch leader {
	case "":
		return meta.Failed(op.Unavailable("%s", a.health.Trouble(o.Group)))
	case a.self:
		return a.transferHere(ctx, o)
	}
	return a.peers.change(ctx, leader, callTransfer, o)
}

// leaderOf returns the node that leads a group, as far as its replicas know.
func (a *admin) leaderOf(ctx context.Context, placed placement.Group) string {
	if leader := a.leader(placed.ID); leader != "" {
		return leader
	}
	for _, status := range a.statuses(ctx, meta.NodesOf(placed)) {
		if health.ReplicaIn(status, placed.ID).Role == health.RoleLeader {
			return status.Node
		}
	}
	return ""
}

// transferHere hands over a group's leadership, if this node leads the group.
func (a *admin) transferHere(ctx context.Context, o op.Transfer) meta.Result {
	h := a.handover(o.Group)
	if h == nil || !h.leads() {
		return meta.Failed(op.Unavailable("this node does not lead group %d", o.Group))
	}
	if a.meta().replica.Leader() == "" { // the meta group must store the preferred leader
		return meta.Failed(op.Unavailable("%s", a.health.Trouble(meta.Group)))
	}
	to, err := h.transfer(ctx, a.master.target(o))
	if err != nil {
		return meta.Failed(op.Unavailable("group %d was not handed over: %v", o.Group, err))
	}
	p := a.changeMap(ctx, meta.Command{Prefer: &meta.Preference{Group: o.Group, Node: to}})
	if p.Kind != 0 {
		p = meta.Failed(op.UnknownOutcome("%s leads group %d now, but this may not last: %s", to, o.Group, p.Text))
	} else if err := a.master.yield(ctx, to); err != nil {
		p = meta.Failed(op.UnknownOutcome("%s leads group %d now, but it returns to the master, which has not changed: %v", to, o.Group, err))
	}
	p.Leader = to
	return p
}

// setNode changes what a node is to the cluster. A node can only leave if the others can take its replicas.
func (a *admin) setNode(ctx context.Context, o op.SetNode) op.Result {
	if _, known := a.current().Node(o.Node); !known {
		return op.Fail(op.Invalid("node", "%.100q is not in the cluster", o.Node))
	}
	if o.State == "leaving" {
		report := health.NewReport(a.statuses(ctx, meta.NodeIDs(*a.current())))
		report.Silent, report.Unfit = nil, nil // a node that is away for a moment can take replicas later
		if _, err := a.current().Vacate(o.Node, placement.Leaving, report); err != nil {
			return op.Fail(op.Invalid("node", "%s cannot leave: %s; add a node first, or lower the setting replicas", o.Node, meta.Refusal(err).Message))
		}
	}
	if o.State == "lost" {
		m := *a.current()
		if err := m.CheckMajorities(o.Node, placement.Report{Silent: a.meta().unreachable(m)}); err != nil {
			return op.Fail(op.Unavailable("%s cannot be replaced: %s; start the other nodes again or, if they are lost for good, see ringraft cluster recover",
				o.Node, meta.Refusal(err).Message))
		}
	}
	return a.spread(ctx, meta.Command{State: &meta.NodeState{Node: o.Node, State: o.State}})
}

// recoverGroup lets a group go on from its replica on one node, if the group has no majority.
func (a *admin) recoverGroup(ctx context.Context, o op.Recover) op.Result {
	placed, known := a.current().Group(o.Group)
	if !known {
		return op.Fail(op.Invalid("group", "%d does not exist", o.Group))
	}
	left, from := 0, false
	answers := a.statuses(ctx, meta.NodeIDs(*a.current()))
	for _, s := range answers {
		switch health.ReplicaIn(s, o.Group).Role {
		case "", health.RoleQuarantined:
			continue
		case health.RoleReader, health.RoleOutdated:
		default:
			left++
		}
		from = from || s.Node == o.Node
	}
	switch {
	case 2*left > len(placed.Replicas):
		return op.Fail(op.Invalid("group", "%d has %d of %d replicas: it recovers by itself", o.Group, left, len(placed.Replicas)))
	case !from:
		return op.Fail(op.Invalid("node", "%.100q has no replica of group %d that answers", o.Node, o.Group))
	}
	if err := a.current().CheckRecovery(o.Group, o.Node, health.NewReport(answers)); err != nil {
		return op.Fail(meta.Refusal(err))
	}
	a.log.Info("a group recovers from one replica; what only the others had is lost", "group", o.Group, "peer", o.Node)
	return a.meta().change(ctx, meta.Command{Recover: &o}).OpResult()
}

// upgrade raises the cluster's feature level to the newest that all nodes support. All nodes must
// answer. A node that is down may run a version that cannot read the new format.
func (a *admin) upgrade(ctx context.Context) op.Result {
	m := *a.current()
	if m.Epoch == 0 {
		return op.Fail(op.Unavailable("%s", a.health.Trouble(meta.Group)))
	}
	var newest, common uint64 // newest: known to some node; common: known to all
	var last string           // a node whose newest level is common
	for _, s := range a.statuses(ctx, meta.NodeIDs(m)) {
		if s.State == health.StateDown {
			return op.Fail(op.Unavailable("%s does not answer, and may run an older version: start it, then upgrade", s.Node))
		}
		level := max(s.Features, op.FirstFeatures)
		newest = max(newest, level)
		if last == "" || level < common {
			common, last = level, s.Node
		}
	}
	switch {
	case newest <= m.FeatureLevel:
		return op.Fail(op.Invalid("feature level", "is %d, the newest that the nodes know: there is nothing to upgrade", m.FeatureLevel))
	case common <= m.FeatureLevel:
		return op.Fail(op.Invalid("feature level", "%d is unknown to %s: update that node, then upgrade", newest, last))
	}
	p := a.meta().change(ctx, meta.Command{Features: common})
	return op.Result{Err: p.Err(), Number: int64(common)}
}

// hotKeys returns the keys that the clients of this node read and write most.
func (a *admin) hotKeys() (hot op.NodeHotKeys) {
	if a.ownHotKeys != nil {
		hot = a.ownHotKeys()
	}
	hot.Node = a.self
	return hot
}

// allHotKeys asks all nodes. Those that do not answer are missing.
func (a *admin) allHotKeys(ctx context.Context) []op.NodeHotKeys {
	nodes := meta.NodeIDs(*a.current())
	all := make([]op.NodeHotKeys, len(nodes))
	tasks.InParallel(nodes, func(i int, node string) {
		var hot op.NodeHotKeys
		if a.peers.askAny(ctx, node, callHotKeys, struct{}{}, &hot) == nil {
			all[i] = hot
		}
	})
	return slices.DeleteFunc(all, func(hot op.NodeHotKeys) bool { return hot.Node == "" })
}

// An invitation is a record that ends by itself.
func invitation(id []byte) []byte { return op.AttachedKey(op.XXHash.SlotOf(id), op.InviteKind, id) }

func (a *admin) invite(ctx context.Context, o op.Invite) op.Result {
	return op.Result{Err: a.do(ctx, op.Set{Key: invitation(o.ID), Value: o.Sealed, TTL: o.TTL, Rationed: true}, nil).Err}
}

// accept gives an invitation to the first who asks for it. It reads first: strangers must not be able to fill the log.
func (a *admin) accept(ctx context.Context, o op.Accept) op.Result {
	res := a.do(ctx, op.Get{Key: invitation(o.ID)}, nil)
	if res.Err == nil && res.Found {
		removed := a.do(ctx, op.Delete{Key: invitation(o.ID)}, nil)
		res.Err, res.Found = removed.Err, removed.Found
	}
	switch {
	case res.Err != nil:
		return op.Fail(res.Err)
	case !res.Found:
		return op.Fail(&op.Error{Kind: op.KindForbidden, Message: "the token was already used, or has expired: ask for another one"})
	}
	return op.Result{Value: res.Value}
}

// setUser changes a user. before is what the user must be like, or nil; see op.ChangeUser.
func (a *admin) setUser(ctx context.Context, o op.SetUser, before *access.Account) op.Result {
	c := meta.Command{User: &o.Account, Revoke: o.Revoke, UserBefore: before}
	if o.Remove {
		c = meta.Command{LoseUser: o.Account.Name, UserBefore: before}
	}
	if level := a.current().FeatureLevel; (o.Account.Limits != access.Limits{}) && !compat.At(level).Revocation || o.Account.Scripts != 0 && !compat.At(level).ScriptTime {
		return op.Fail(op.Invalid("user", "cannot have limits yet: update all nodes, then run ringraft cluster upgrade"))
	}
	if a.onlyGrants(o, before) {
		return a.spreadGrant(ctx, c)
	}
	return a.spread(ctx, c)
}

// onlyGrants reports whether a change takes no right from anybody. The first user ends the access without a login, and a new secret can
// displace an old one.
func (a *admin) onlyGrants(o op.SetUser, before *access.Account) bool {
	switch {
	case o.Remove || before == nil || len(a.current().Users) == 0:
		return false
	case o.Account.Same(*before): // it may repeat a revocation whose reply was lost
		return false
	case before.Name == "" || before.Off:
		return true
	}
	return !o.Revoke && len(o.Account.Secrets) == 0 && keepsRights(o.Account, *before)
}

// keepsRights reports whether an account has all grants and abilities of an older one, and differs in nothing else.
func keepsRights(next, old access.Account) bool {
	lost := func(had access.Grant) bool {
		return !slices.ContainsFunc(next.Grants, func(g access.Grant) bool {
			return g.Prefix == had.Prefix && (g.Read || !had.Read) && (g.Write || !had.Write)
		})
	}
	if old.May&^next.May != 0 || slices.ContainsFunc(old.Grants, lost) {
		return false
	}
	next.May = old.May
	next.Grants = old.Grants
	return next.Same(old)
}

// restorePrivate reports what this node's map lacks. The meta group decides again, so a user who is added meanwhile stays as it is.
func (a *admin) restorePrivate(ctx context.Context, o op.RestorePrivate) op.Result {
	var private placement.Private
	if err := op.DecodeDetail(o.Private, &private); err != nil {
		return op.Fail(op.Invalid("private", "%v", err))
	}
	_, added, err := a.current().WithPrivate(private, a.wallTime().UnixMilli())
	if err != nil {
		return op.Fail(meta.Refusal(err))
	}
	for _, account := range private.Users {
		if len(account.Keys) > 0 && !compat.At(a.current().FeatureLevel).Transfers { // older nodes would drop them
			return op.Fail(op.Invalid("user", "an ACL rule for a single key needs feature level %d: update all nodes, then run ringraft cluster upgrade", op.Transfers))
		}
	}
	res := a.spread(ctx, meta.Command{Private: &private})
	if res.Err == nil {
		res.Detail = op.EncodeDetail(added)
	}
	return res
}

// accountsOf returns all users without their secrets.
func accountsOf(m placement.Map) []access.Account {
	all := slices.Clone(m.Users)
	for i := range all {
		all[i].Secrets = nil
	}
	return all
}

const (
	// shownChange is how many bytes of a change are logged.
	shownChange = 200
	// refusalPause is the least time between two refused changes that are logged, so that nobody can fill the log.
	refusalPause = time.Second
)

// logChange logs who has changed the cluster or its users.
func (a *admin) logChange(req op.Request, err *op.Error) {
	if op.Has(req.Op, op.ReadOnly) {
		return
	}
	if last, now := a.refusal.Load(), time.Now().UnixNano(); err != nil && (now-last < int64(refusalPause) || !a.refusal.CompareAndSwap(last, now)) {
		return
	}
	if o, ok := req.Op.(op.SetConfig); ok && strings.HasPrefix(strings.ToLower(o.Name), placement.ArchiveSetting) && err != nil {
		req.Op = op.SetConfig{Name: o.Name} // it could be a private key, or a URL with a password
	}
	change := fmt.Sprintf("%.*s", shownChange, fmt.Sprintf("%+v", req.Op))
	switch {
	case err.Is(op.ErrUnknownOutcome):
		a.log.Info("the cluster may have been changed", "user", req.By, "operation", req.Op.Code(), "change", change, "err", err)
	case err != nil:
		a.log.Info("a change of the cluster was refused", "user", req.By, "operation", req.Op.Code(), "change", change, "err", err)
	default:
		a.log.Info("the cluster was changed", "user", req.By, "operation", req.Op.Code(), "change", change)
	}
}
