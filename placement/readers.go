package placement

import (
	"cmp"
	"slices"
	"strings"
)

// A reader is a replica without a vote. It gets the whole log, so clients near it need not read far away. It does not count
// for a majority, never leads, and is no copy by which a group could survive a loss.

// maxReaders is how many readers a group can have in all zones together.
const maxReaders = 16

// ZoneReaders says how many readers each group should have in a zone. A group that has a warm voter there needs none.
type ZoneReaders struct {
	Zone  string `codec:"zone"`
	Count int    `codec:"count"` // at least 1
}

// Zones are the zones in which groups have readers, ascending.
type Zones []ZoneReaders

// WithReaders changes how many readers each group should have in a zone. The zone may have no nodes yet.
func (m Map) WithReaders(zone string, count int) (Map, error) {
	if count < 0 || count > maxReaders {
		return m, refuse("readers", "is %d; it must lie between 0 and %d", count, maxReaders)
	}
	i, found := slices.BinarySearchFunc(m.Readers, zone, func(z ZoneReaders, zone string) int { return strings.Compare(z.Zone, zone) })
	if found && m.Readers[i].Count == count || !found && count == 0 {
		return m, nil
	}
	next := m
	next.Readers = slices.Clone(m.Readers)
	if found {
		next.Readers = slices.Delete(next.Readers, i, i+1)
	}
	if count > 0 {
		next.Readers = slices.Insert(next.Readers, i, ZoneReaders{zone, count})
	}
	next.Epoch++
	if err := next.Readers.check(); err != nil {
		return m, err
	}
	return next, nil
}

// check wants zones that are valid and ascend, and not too many readers.
func (zones Zones) check() error {
	sum := 0
	for i, z := range zones {
		sum += z.Count
		switch {
		case CheckNodeID(z.Zone) != nil:
			return refuse("zone", "is %.100q; it must have 1 to %d of the characters A-Z, a-z, 0-9, '.', '_' and '-'", z.Zone, maxNodeID)
		case i > 0 && z.Zone <= zones[i-1].Zone:
			return refuse("zones", "%s comes after %s; they must ascend", z.Zone, zones[i-1].Zone)
		case z.Count < 1 || sum > maxReaders:
			return refuse("readers", "zone %s has %d, and all zones have %d; each group can have 1 to %d", z.Zone, z.Count, sum, maxReaders)
		}
	}
	return nil
}

// reader returns the group's reader on a node.
func (g Group) reader(node string) (r Replica, found bool) {
	r, found = g.Member(node)
	return r, found && g.on(node) < 0
}

// in returns how many readers a group should have in a zone.
func (zones Zones) in(zone string) int {
	for _, z := range zones {
		if z.Zone == zone {
			return z.Count
		}
	}
	return 0
}

// voting returns a function that reports whether a node may vote in groups. Nodes in zones with readers do not, so that no
// write has to wait for them. But all nodes do if the others are too few, or if the loss of a zone would do more harm then.
func (m Map) voting() func(Node) bool {
	zones, otherZones := map[string]bool{}, map[string]bool{}
	for _, n := range m.Nodes {
		if n.State != Member {
			continue
		}
		zone := cmp.Or(n.Zone, "/"+n.ID) // a node without a zone fails alone
		zones[zone] = true
		if m.Readers.in(n.Zone) == 0 {
			otherZones[zone] = true
		}
	}
	others := m.Nodes.mostVoters(func(n Node) bool { return n.State == Member && m.Readers.in(n.Zone) == 0 })
	all := others < m.WantedCopies() || len(otherZones) < 3 && len(zones) >= 3
	return func(n Node) bool { return all || m.Readers.in(n.Zone) == 0 }
}
