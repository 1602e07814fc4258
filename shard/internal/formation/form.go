package formation

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
)

// This file has the decisions of a founder: a node with --init and an empty data directory.

// decideNewCluster is for a founder that has no sign of an earlier cluster with its id.
func (f Facts) decideNewCluster() Decision {
	silent := f.firstSilent()
	members := map[string]string{f.Flags.Node: f.Disk.Incarnation}
	for _, a := range f.Answers {
		g := a.Greeting
		isMisplaced := a.Node != "" && a.Node != g.Node && !g.hasCluster() // a name server may still have an old address
		switch {
		case a.silent() || isMisplaced:
			continue
		case g.hasCluster() && silent != "": // its own cluster may be the silent one
			return wait(g.Refusal)
		}
		if err := f.checkEmpty(a); err != nil {
			return exit(err)
		}
		if a.Node != "" {
			members[a.Node] = g.Incarnation
		}
	}
	missing := slices.DeleteFunc(f.Flags.founders(), func(id string) bool { return members[id] != "" })
	switch {
	case f.Claimant != "":
		return wait(f.Claimant + " has this node in its cluster: add its address to --join, or stop it to form a new cluster")
	case len(missing) > 0:
		return Decision{Action: Wait, Missing: missing}
	case silent != "":
		return wait("a node in --join may have its cluster: start that node, or leave it out to form a new cluster; " + silent)
	}
	d := f.form(clusterID(members, f.Flags.Hash), members)
	if err := checkFirstWitnesses(len(members), len(d.Witnesses), f.Flags.Replicas); err != nil {
		return exit(err)
	}
	return d
}

// checkEmpty returns nil if a contact is a founder of the same cluster, or waits to join one.
func (f Facts) checkEmpty(a Answer) error {
	g := a.Greeting
	switch {
	case g.Refusal != "":
		return formationError("%s", g.Refusal)
	case a.Node == "" && len(g.Init) == 0:
		return nil
	case !slices.Equal(g.Init, f.Flags.founders()):
		return formationError("%s was given the members %v, this node %v; --init must be the same everywhere", g.Node, g.Init, f.Flags.founders())
	case g.Hash != f.Flags.Hash:
		return formationError("%s runs a version without --slots %s; update it", g.Node, f.Flags.Hash)
	}
	return nil
}

// followFounder takes the cluster of a founder that has formed it with this data directory. So the cluster stays one, even if a third
// founder is lost meanwhile.
func (f Facts) followFounder(g Greeting) Decision {
	switch {
	case len(f.Flags.Init) > 0 && !slices.Equal(sortedKeys(g.Members), f.Flags.founders()):
		return exit(formationError("%s belongs to cluster %s of the members %v, this node was given %v; --init must be the same everywhere",
			g.Node, g.Cluster, sortedKeys(g.Members), f.Flags.founders()))
	case g.Cluster != clusterID(g.Members, clusterid.Hash(g.Cluster)):
		return exit(formationError("%s names members that did not form its cluster, %s", g.Node, g.Cluster))
	}
	if err := f.Flags.CheckHash(g.Cluster); err != nil {
		return exit(err)
	}
	return f.form(g.Cluster, g.Members)
}

func (f Facts) form(cluster string, members map[string]string) Decision {
	d := Decision{Action: Form, Cluster: cluster, Members: members}
	if f.Flags.Witness {
		d.Witnesses = []string{f.Flags.Node}
	}
	for _, a := range f.Answers {
		if a.Greeting.Witness && a.Greeting.Node == a.Node {
			d.Witnesses = append(d.Witnesses, a.Node)
		}
	}
	return d
}

// CheckHash refuses a cluster that has another hash than the required one.
func (f Flags) CheckHash(cluster string) error {
	has := clusterid.Hash(cluster)
	if !f.RequireHash || has == f.Hash {
		return nil
	}
	return op.Invalid("slots", "%s", OtherHash(f.Hash.String(), has))
}

// OtherHash says why a node cannot have the --slots that it wants.
func OtherHash(wanted string, has op.Hash) string {
	return fmt.Sprintf("is %s, but the cluster was formed with %s, and keeps that: leave out --slots, or convert the cluster as docs/reference/slots.md describes", wanted, has)
}

// clusterID returns the id of a cluster: a hash of its first members.
func clusterID(members map[string]string, hash op.Hash) string {
	h := sha256.New()
	for _, id := range sortedKeys(members) {
		fmt.Fprintf(h, "%d:%s=%s\n", len(id), id, members[id])
	}
	return clusterid.New(hex.EncodeToString(h.Sum(nil)[:8]), hash)
}

// checkFirstWitnesses refuses a new cluster in which a majority could lack the records.
func checkFirstWitnesses(members, witnesses, replicas int) error {
	needed := max(min(members, replicas)/2+1, 2)
	switch {
	case witnesses == 0:
		return nil
	case replicas == 1:
		return formationError("a witness needs --replicas 3 or more")
	case members-witnesses < needed:
		return formationError("%d of its %d nodes run with --witness; at least %d must hold the records", witnesses, members, needed)
	}
	return nil
}
