package formation

import "cmp"

// This file chooses the cluster at which an empty node applies. An address may have passed to another cluster, which often has the same ids.

// affinity is how sure it is that a contact's cluster is the node's own.
type affinity int

const (
	unrelated    affinity = iota // the contact has no cluster, or not that of the saved map
	unlisted                     // its cluster does not have the node's id
	listsID                      // it has the id at another address
	listsAddress                 // it has the id at the node's address
)

func (f Facts) affinityOf(g Greeting) affinity {
	saved := f.Disk.Map.Cluster
	isForeign := saved != "" && g.Fingerprint != "" && g.Fingerprint != fingerprint(saved)
	switch {
	case !g.hasCluster() || isForeign:
		return unrelated
	case g.SameAddress:
		return listsAddress
	case g.provesCluster():
		return listsID
	}
	return unlisted
}

// closestCluster returns the answers of the cluster with the highest affinity. An answer without a fingerprint counts for any.
func (f Facts) closestCluster() (answers []Answer, best affinity, ambiguous bool) {
	for _, a := range f.Answers {
		best = max(best, f.affinityOf(a.Greeting))
	}
	clusters := map[string]bool{}
	for _, a := range f.Answers {
		if f.affinityOf(a.Greeting) == best && a.Greeting.Fingerprint != "" {
			clusters[a.Greeting.Fingerprint] = true
		}
	}
	for _, a := range f.Answers {
		if clusters[a.Greeting.Fingerprint] || f.affinityOf(a.Greeting) == best {
			answers = append(answers, a)
		}
	}
	return answers, best, len(clusters) > 1
}

// decideJoin is for a node that forms no cluster. With mustBeListed, it enters only a cluster that has its id.
func (f Facts) decideJoin(mustBeListed bool) Decision {
	answers, best, ambiguous := f.closestCluster()
	if best == unrelated || best == unlisted && mustBeListed {
		return f.decideWithoutCluster()
	}
	if ambiguous {
		return wait("its addresses lead to different clusters: check --init and --join")
	}
	d := Decision{Action: Rejoin}
	for _, a := range answers {
		switch {
		case a.Rejection == "":
			d.Via = append(d.Via, a.Address)
		case best == listsID && f.firstSilent() != "": // its own cluster may be the silent one
			return wait(a.Address + " says: " + a.Rejection)
		default:
			return exit(formationError("%s says: %s", a.Address, a.Rejection))
		}
	}
	return d
}

// decideWithoutCluster is for a node whose contacts have no cluster that it may enter.
func (f Facts) decideWithoutCluster() Decision {
	if len(f.Answers) == 0 {
		return wait("--join names no other node")
	}
	for _, a := range f.Answers {
		if !a.Greeting.hasCluster() {
			return wait(cmp.Or(f.firstSilent(), a.Greeting.Node+" waits for a cluster, too"))
		}
	}
	return exit(formationError("the data directory belongs to no member of the cluster at %s: to add the node, empty it, and use only --join", f.Answers[0].Address))
}
