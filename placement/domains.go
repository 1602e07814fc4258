package placement

import "cmp"

// Zones and machines are failure domains. A machine lies within a zone, so replicas are spread over zones first.

// sameZone outweighs the shared machines of any group.
const sameZone = 100

// closeness rates how likely two nodes fail together. It is 0 if they share no domain.
func closeness(a, b *Node) (rating int) {
	if a.Zone != "" && a.Zone == b.Zone {
		rating += sameZone
	}
	if a.Machine != "" && a.Machine == b.Machine {
		rating++
	}
	return rating
}

// sharesZone and sharesMachine take a sum of closeness.
func sharesZone(rating int) bool    { return rating >= sameZone }
func sharesMachine(rating int) bool { return rating%sameZone > 0 }

// domain returns a node's zone or its machine. "" is none.
type domain func(Node) string

func zoneOf(n Node) string    { return n.Zone }
func machineOf(n Node) string { return n.Machine }

// name gives a node without a domain one of its own.
func (d domain) name(n Node) string { return cmp.Or(d(n), "/"+n.ID) }

func countDomains(nodes []Node, d domain) int {
	names := map[string]bool{}
	for _, n := range nodes {
		names[d.name(n)] = true
	}
	return len(names)
}
