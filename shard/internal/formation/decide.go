package formation

import (
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// Action is what a node does next.
type Action string

const (
	Form   Action = "form"   // become a founder of Decision.Cluster
	Resume Action = "resume" // run under the identity on the disk
	Rejoin Action = "rejoin" // apply as an empty node; a new node joins in the same way
	Wait   Action = "wait"   // run no replica, and ask again
	Exit   Action = "exit"
)

// Decision is an action with its arguments.
type Decision struct {
	Action Action

	Cluster   string            // Form
	Members   map[string]string // Form: the founders' incarnations
	Witnesses []string          // Form: the founders that have said so
	Via       []string          // Rejoin: addresses of one cluster
	Reason    string            // Wait, unless there are Missing
	Missing   []string          // Wait: the founders that have not answered
	Err       error             // Exit

	// Damage, unless it is nil, makes the node give up its identity before it waits or rejoins.
	Damage error
	// ClusterExists says that this process must never form a new cluster, even if all contacts are emptied later.
	ClusterExists bool
	// Addresses has the members that have proved their identity, by id.
	Addresses map[string]string
}

var (
	// ErrFormation is shard.ErrFormation.
	ErrFormation = errors.New("cannot form the cluster")
	// ErrRemoved is shard.ErrRemoved.
	ErrRemoved = errors.New("this node was removed from the cluster; to add it again, start it with an empty data directory and --join")
)

const (
	// refusalPatience is how long most voters must refuse a running node. A node that has just joined is refused for a moment, too.
	refusalPatience = 8 * time.Second
	// twinPatience is longer than other nodes need to notice that the previous process of this node has ended.
	twinPatience = 5 * time.Second
)

// Decide returns what a node does, given all that it knows.
func Decide(f Facts) Decision {
	damage := f.damage()
	switch {
	case damage != nil:
		return f.decideDamaged(damage)
	case f.Disk.Cluster != "":
		d := f.decideMember()
		d.Addresses = f.provenAddresses()
		return d
	}
	return f.decideEmpty()
}

func (f Facts) decideDamaged(damage error) Decision {
	if len(f.Answers) == 0 {
		return exit(damage)
	}
	d := f.decideJoin(true)
	d.Damage = damage
	return d
}

func (f Facts) decideMember() Decision {
	if err := f.Flags.CheckHash(f.Disk.Cluster); err != nil {
		return exit(err)
	}
	twin := fmt.Sprintf("%s of %s, from a copy of its data directory: stop one of them", otherProcess, f.Flags.Node)
	hasTwin := len(f.refusers(otherProcess, twinPatience)) > 0
	switch {
	case f.Running && f.isRemoved():
		return exit(ErrRemoved)
	case f.Running && hasTwin:
		return wait(twin) // it may be the original, which the next start finds out
	case f.Running:
		return Decision{Action: Resume}
	case hasTwin:
		return exit(errors.New(twin))
	case len(f.refusers(otherProcess, 0)) > 0:
		return wait("another process with its identity may still be running")
	case f.Disk.Map.Epoch == 0 && !f.isSingle():
		return f.decideWithoutMap()
	}
	return Decision{Action: Resume}
}

// isRemoved reports whether the node was removed while it was away. It then gets no map that would tell it.
func (f Facts) isRemoved() bool {
	isGivenUp := f.votersAmong(f.refusers(givenUp, 0)) > 0 // after a recovery, most voters do not know it
	return isGivenUp || f.mostVotersRefuse(noMember, refusalPatience)
}

// decideWithoutMap is for a founder that has either stopped before its first map, or lost it with its data. Only the others know which.
func (f Facts) decideWithoutMap() Decision {
	hasMajority := 1+len(f.provenAddresses()) > len(f.Disk.Members)/2
	allAreEmpty := f.firstSilent() == "" && !f.anyGreeting(func(g Greeting) bool { return g.Refusal != "" })
	mayHaveGrown := len(f.Disk.Members) == 1 && !allAreEmpty
	switch {
	case len(f.Answers) == 0 && !f.Disk.MetaRan: // its program has formed the store, as server.Local does
		return Decision{Action: Resume}
	case len(f.Answers) == 0:
		return exit(op.Invalid("init", "is needed, or --join: the data directory has no cluster map with the other nodes' addresses"))
	case hasMajority && !mayHaveGrown:
		return Decision{Action: Resume}
	}
	return wait("it has no cluster map, and too few members answer: start them")
}

func (f Facts) provenAddresses() map[string]string {
	addresses := map[string]string{}
	for _, a := range f.Answers {
		if f.Disk.isMember(a.Greeting) {
			addresses[a.Greeting.Node] = a.Greeting.Peer
		}
	}
	return addresses
}

func (f Facts) decideEmpty() Decision {
	isFounder := len(f.Flags.Init) > 0
	if !isFounder && len(f.Flags.Join) == 0 {
		return exit(op.Invalid("init", "is needed for a new cluster, or --join for one that exists: the data directory belongs to no cluster yet"))
	}
	for _, a := range f.Answers {
		if a.Greeting.Members[f.Flags.Node] == f.Disk.Incarnation {
			return f.followFounder(a.Greeting)
		}
	}
	exists := f.SawCluster || f.anyGreeting(Greeting.provesCluster)
	if isFounder && !exists {
		return f.decideNewCluster()
	}
	d := f.decideJoin(isFounder)
	d.ClusterExists = exists
	return d
}

func wait(reason string) Decision { return Decision{Action: Wait, Reason: reason} }

func exit(err error) Decision { return Decision{Action: Exit, Err: err} }

func formationError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrFormation, fmt.Sprintf(format, args...))
}
