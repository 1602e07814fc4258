package roster

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// While a node starts, its connections come up one by one. It looks more often then, since its first clients keep the view that they get.
const (
	startTime  = 2 * time.Second
	startPause = 20 * time.Millisecond
)

// Config is what a [Roster] needs from its node. All fields are required.
type Config struct {
	Self      string
	Others    func() []string
	Reachable func(node string) bool
	// Describe returns this node, and the leaders that its replicas know, in a fixed order.
	Describe func() (Member, []Claim)
	// Probes returns the state of the ports that this node probes, in a fixed order.
	Probes func() []Probe
	// Measure returns the figures of the groups that this node leads, in a fixed order.
	Measure func() []Figures
	// Exchange calls [Roster.Handle] of another node, with a time limit.
	Exchange func(ctx context.Context, node string, own Card) (Card, error)
	// UntilRound returns the time until the next look at the other nodes and the figures.
	UntilRound func() time.Duration
}

// Roster serves one node. Any goroutine may use it.
type Roster struct {
	cfg   Config
	ctx   context.Context
	news  tasks.Signal
	view  atomic.Pointer[View]
	begun atomic.Pointer[time.Time] // nil before Run

	mu        sync.Mutex
	own       Card    // without figures
	witnessed []Claim // by the replicas here
	peers     map[string]*peer
	changed   chan struct{} // of view
	reigns    map[uint64]*reign
	interest  interest
}

// peer is another node.
type peer struct {
	card    *Card // its newest one, or nil
	sent    *Card // the last one that it has got, or nil if that is uncertain
	dialled bool  // the network connects to a node only after the first call
	failed  bool  // some call has
	calling bool
	skipped bool // a round has passed during the call
	// doubtful asks for another call, whatever was sent. After a failed one, the node may take its reply for delivered. And the cards of
	// two of its processes have no order.
	doubtful bool
}

// New returns an empty roster, whose work ends with ctx.
func New(ctx context.Context, cfg Config) *Roster {
	r := &Roster{
		cfg: cfg, ctx: ctx, news: tasks.NewSignal(), own: Card{Start: rand.Uint64() | 1, Links: new(Links)},
		peers: map[string]*peer{}, changed: make(chan struct{}), reigns: map[uint64]*reign{},
	}
	r.view.Store(&View{Leaders: map[uint64]Leader{}, Changed: r.changed})
	return r
}

// Notify says that a leader or a node may have changed. It does not block.
func (r *Roster) Notify() { r.news.Send() }

// Run keeps the other nodes informed.
func (r *Roster) Run() {
	var calls sync.WaitGroup
	defer calls.Wait()
	begun := time.Now()
	r.begun.Store(&begun)
	for {
		for node, card := range r.round() {
			calls.Go(func() { r.exchange(node, card) })
		}
		pause := r.cfg.UntilRound()
		if time.Since(begun) < startTime && r.lacksCards(r.View()) {
			pause = startPause
		}
		select {
		case <-r.ctx.Done():
			return
		case <-r.news:
		case <-time.After(pause):
		}
	}
}

func (r *Roster) lacksCards(v *View) bool { return len(v.Members) <= len(r.cfg.Others()) }

// AwaitFirstCards waits until a node that has just started has heard from all others, but at most for half of startTime.
func (r *Roster) AwaitFirstCards(ctx context.Context) {
	begun := r.begun.Load()
	if begun == nil { // the goroutine of Run can be slower than the first client
		begun = new(time.Now())
	}
	if time.Since(*begun) >= startTime/2 {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, begun.Add(startTime/2))
	defer cancel()
	for v := r.View(); r.lacksCards(v) && ctx.Err() == nil; v = r.View() {
		select {
		case <-v.Changed:
		case <-ctx.Done():
		}
	}
}

// round updates the view, and returns the cards to send.
func (r *Roster) round() (due map[string]Card) {
	r.Refresh()
	var figures []Figures
	if r.hasListeners() {
		figures = r.cfg.Measure()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	due = map[string]Card{}
	updates := 0 // of figures alone
	for _, node := range r.stalestFirstLocked() {
		p := r.peers[node]
		card := r.cardForLocked(p, figures)
		switch {
		case p.has(card), p.dialled && !r.cfg.Reachable(node), p.hasRole(card) && updates == maxUpdates:
		case p.calling:
			p.skipped = true
		default:
			if p.hasRole(card) {
				updates++
			}
			p.dialled = true
			p.calling = true
			p.doubtful = false
			p.sent = &card
			due[node] = card
		}
	}
	return due
}

// stalestFirstLocked returns the other nodes, in the order of the last cards that they got.
func (r *Roster) stalestFirstLocked() []string {
	number := func(node string) uint64 {
		if sent := r.peers[node].sent; sent != nil {
			return sent.Number
		}
		return 0
	}
	return slices.SortedFunc(maps.Keys(r.peers), func(a, b string) int { return cmp.Compare(number(a), number(b)) })
}

// Refresh adds to the view what this node knows without a call.
func (r *Roster) Refresh() {
	r.mu.Lock()
	defer r.mu.Unlock()
	member, witnessed := r.cfg.Describe()
	changed := r.View().Members == nil || !member.equal(r.own.Member) || !slices.Equal(witnessed, r.witnessed)
	r.own.Member = member
	r.witnessed = witnessed
	r.own.Leads = slices.DeleteFunc(slices.Clone(r.witnessed), func(c Claim) bool { return c.Node != r.cfg.Self })
	others := r.cfg.Others()
	for _, node := range others {
		p := r.peerLocked(node)
		if !r.cfg.Reachable(node) {
			changed = changed || p.isUp()
			p.noteDown()
		}
	}
	if len(r.peers) > len(others) {
		maps.DeleteFunc(r.peers, func(node string, _ *peer) bool { return !slices.Contains(others, node) })
		changed = true
	}
	if links := r.ownLinksLocked(); !links.equal(r.own.Links) {
		r.own.Links = links
		changed = true
	}
	if changed {
		r.publishLocked()
	}
}

func (r *Roster) peerLocked(node string) *peer {
	if r.peers[node] == nil {
		r.peers[node] = new(peer)
	}
	return r.peers[node]
}

func (r *Roster) cardForLocked(p *peer, figures []Figures) Card {
	r.own.Number++
	card := r.own
	card.Listens = r.interest.lasts()
	if p.listens() {
		card.Figures = figures
	}
	return card
}

func (r *Roster) exchange(node string, own Card) {
	card, err := r.cfg.Exchange(r.ctx, node, own)
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peerLocked(node)
	if err == nil {
		r.receiveLocked(p, card)
	}
	p.doubtful = p.doubtful || err != nil
	if err != nil {
		p.sent = nil
		p.failed = true
	} else if p.skipped {
		r.Notify()
	}
	p.calling = false
	p.skipped = false
}

// Handle takes the card of another node, and returns that of this one.
func (r *Roster) Handle(from string, card Card) Card {
	var figures []Figures
	if card.Listens {
		figures = r.cfg.Measure()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peerLocked(from)
	r.receiveLocked(p, card)
	own := r.cardForLocked(p, figures)
	p.sent = &own // if the reply is lost, that node calls again
	return own
}

func (r *Roster) receiveLocked(p *peer, card Card) {
	last := p.card
	if last != nil && card.Start == last.Start && card.Number < last.Number {
		return
	}
	if last != nil && card.Start != last.Start {
		p.doubtful = true
	}
	p.card = &card
	r.interest.wake()
	wasDown := last == nil || last.Member.Down
	if wasDown {
		r.own.Links = r.ownLinksLocked()
		r.Notify()
	}
	if wasDown || !card.saysTheSame(last) {
		r.publishLocked()
	}
}

// has reports whether a card would tell the node nothing new.
func (p *peer) has(card Card) bool {
	return p.hasRole(card) && reflect.DeepEqual(card.Figures, p.sent.Figures)
}

// hasRole is has without the figures. A node that counts as down needs a call, since only its next card ends that.
func (p *peer) hasRole(card Card) bool {
	if p.sent == nil || p.doubtful || !p.isUp() {
		return false
	}
	return card.saysTheSame(p.sent) && card.Listens == p.sent.Listens
}

func (p *peer) isUp() bool { return p.card != nil && !p.card.Member.Down }

// noteDown lasts until the node's next card, because it may restart meanwhile.
func (p *peer) noteDown() {
	p.sent = nil
	if p.card != nil {
		p.card.Member.Down = true
	}
}

// IsLed reports whether a leader of a group is known.
func (r *Roster) IsLed(group uint64) bool { return r.View().Leader(group) != "" }
