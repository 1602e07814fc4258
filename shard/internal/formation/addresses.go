package formation

import (
	"maps"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/placement"
)

// AddressBook has the addresses that members have proved, until the cluster map has news of them. The map changes only with a majority,
// and moved nodes must find each other first. Any goroutine may use it.
type AddressBook struct {
	mu     sync.Mutex
	byNode map[string]provenAddress
}

type provenAddress struct {
	address string
	listed  placement.Node // the map's entry at the time of the proof
}

// Learn notes where a member listens.
func (b *AddressBook) Learn(node, address string, m placement.Map) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byNode == nil {
		b.byNode = map[string]provenAddress{}
	}
	listed, _ := m.Node(node)
	b.byNode[node] = provenAddress{address, listed}
}

// Follow forgets the addresses that a new map replaces.
func (b *AddressBook) Follow(m placement.Map) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.byNode, func(node string, proven provenAddress) bool {
		listed, found := m.Node(node)
		return !found || listed.Peer != proven.listed.Peer || listed.Incarnation != proven.listed.Incarnation
	})
}

// Address returns where to dial a node, or "". Before the first map, it has the founders' addresses from the flags.
func (b *AddressBook) Address(node string, m placement.Map, flags Flags) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if proven, found := b.byNode[node]; found {
		return proven.address
	}
	listed, found := m.Node(node)
	if listed.Peer != "" || m.Epoch != 0 && !found {
		return listed.Peer
	}
	return flags.Init[node]
}

// Contact is an address that a node asks.
type Contact struct {
	Address string
	Node    string // the founder or member that should listen there, or ""
}

// Contacts returns whom to ask in the next round. neighbours are the members that the node needs, and Answers those of the last round.
func (f Facts) Contacts(neighbours []string, book *AddressBook) []Contact {
	var contacts []Contact
	for _, node := range f.expectedNodes(neighbours) {
		address := book.Address(node, f.Disk.Map, f.Flags)
		if node != f.Flags.Node && address != "" {
			contacts = append(contacts, Contact{address, node})
		}
	}
	for _, address := range f.furtherAddresses(neighbours, book) {
		asked := slices.ContainsFunc(contacts, func(c Contact) bool { return c.Address == address })
		isOwn := address == f.Flags.Peer || address == f.Flags.Init[f.Flags.Node] && f.Disk.Cluster == ""
		if !asked && !isOwn && address != "" {
			contacts = append(contacts, Contact{Address: address})
		}
	}
	return contacts
}

// expectedNodes returns the nodes that are asked by their id, over the connections that last.
func (f Facts) expectedNodes(neighbours []string) []string {
	nodes := slices.Concat(neighbours, f.Flags.founders())
	for _, listed := range f.Disk.Map.Nodes {
		if slices.Contains(f.Flags.Join, listed.Peer) || f.Disk.Cluster == "" {
			nodes = append(nodes, listed.ID)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// furtherAddresses returns where members may have moved to, and where this node has moved from: a copy of it may still run there.
func (f Facts) furtherAddresses(neighbours []string, book *AddressBook) []string {
	addresses := slices.Clone(f.Flags.Join)
	for _, node := range f.Flags.founders() {
		if node != f.Flags.Node {
			addresses = append(addresses, f.Flags.Init[node])
		}
	}
	for _, listed := range f.Disk.Map.Nodes {
		mayHaveTwin := listed.ID == f.Flags.Node && len(f.Disk.Map.Nodes) > 1 && f.Disk.Cluster != ""
		if mayHaveTwin || slices.Contains(neighbours, listed.ID) {
			addresses = append(addresses, listed.Peer)
		}
	}
	for _, a := range f.Answers {
		if !f.Disk.isMember(a.Greeting) {
			continue
		}
		for _, node := range sortedKeys(a.Greeting.Addresses) {
			hearsay := a.Greeting.Addresses[node]
			if node != f.Flags.Node && hearsay != book.Address(node, f.Disk.Map, f.Flags) {
				addresses = append(addresses, hearsay)
			}
		}
	}
	return addresses
}
