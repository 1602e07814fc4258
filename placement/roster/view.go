package roster

import (
	"cmp"
	"context"
	"crypto/sha1"
	"fmt"
	"maps"
)

// View is the cluster at one moment. Nobody may change it.
type View struct {
	Members map[string]Member // by node, with this one. A node that has never answered is missing
	Leaders map[uint64]Leader // by group. A group whose leader was never known is missing
	Changed <-chan struct{}   // closed when there is a newer view
}

// Leader is the last known leader of a group.
type Leader struct {
	Node   string
	Term   uint64
	Former bool // it has stepped down or is down, and no successor is known
}

// Leader returns the node that leads a group, or "".
func (v *View) Leader(group uint64) string {
	leader := v.Leaders[group]
	if leader.Former {
		return ""
	}
	return leader.Node
}

// View returns the newest view.
func (r *Roster) View() *View { return r.view.Load() }

// Leader is View.Leader. The context ends when the result changes.
func (r *Roster) Leader(group uint64) (node string, term context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reigns[group] == nil {
		ctx, end := context.WithCancel(r.ctx)
		r.reigns[group] = &reign{ctx, end}
	}
	return r.View().Leader(group), r.reigns[group].ctx
}

// reign lasts while a group keeps its leader.
type reign struct {
	ctx context.Context
	end context.CancelFunc
}

// publishLocked makes a new view, if anything has changed.
func (r *Roster) publishLocked() {
	old := r.View()
	next := &View{Members: map[string]Member{r.cfg.Self: r.own.Member}, Leaders: maps.Clone(old.Leaders)}
	for group, leader := range next.Leaders {
		leader.Former = true
		next.Leaders[group] = leader
	}
	for node, p := range r.peers {
		if p.card != nil {
			next.Members[node] = p.card.Member
			next.addClaims(p.card.Leads)
		}
	}
	next.addClaims(r.witnessed)
	reports := r.reportsLocked()
	next.markCuts(r.cfg.Self, reports)
	next.markBlocked(reports)
	if maps.EqualFunc(next.Members, old.Members, Member.equal) && maps.Equal(next.Leaders, old.Leaders) {
		return
	}
	r.replaceViewLocked(next)
}

// NoteMap says that the cluster map has changed. That ends the present view too, so View.Changed covers all that routing depends on.
func (r *Roster) NoteMap() {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := *r.View()
	r.replaceViewLocked(&next)
	r.Notify()
}

func (r *Roster) replaceViewLocked(next *View) {
	old := r.View()
	defer close(r.changed)
	r.changed = make(chan struct{})
	next.Changed = r.changed
	r.view.Store(next)
	for group, reign := range r.reigns {
		if next.Leader(group) != old.Leader(group) {
			reign.end()
			delete(r.reigns, group)
		}
	}
}

// addClaims lets the highest term win among the nodes that are up. A former leader's term does not count, since a recovery may lower it.
func (v *View) addClaims(claims []Claim) {
	for _, c := range claims {
		best, known := v.Leaders[c.Group]
		wins := !known || best.Former || c.Term > best.Term
		if wins && !v.Members[c.Node].Down {
			v.Leaders[c.Group] = Leader{Node: c.Node, Term: c.Term}
		}
	}
}

// RunID returns Redis's run_id of a node's process. It is "" if that node has never answered.
func (r *Roster) RunID(node string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	card := &r.own
	if node != r.cfg.Self {
		card = cmp.Or(r.peers[node], new(peer)).card
	}
	if card == nil {
		return ""
	}
	return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, node, " ", card.Start)))
}
