package peer

import (
	"net"
	"net/netip"
	"sync"
)

// origin is the IP address from which a member has connected. Name servers keep the old address of a moved host for a while. So if the
// member's name leads nowhere, its link tries the name and the origin in turn.
type origin struct {
	mu    sync.Mutex
	host  string // "" if the member has not connected
	inUse bool
}

func (o *origin) note(remote net.Addr) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.host, _, _ = net.SplitHostPort(remote.String()) // a Fabric has no hosts
}

// alternate is called after a failed attempt to connect. The origin is tried only while the member is connected from there.
func (o *origin) alternate(connected bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.inUse = connected && !o.inUse
}

// resolve returns what to dial for the member's address.
func (o *origin) resolve(address string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	host, port, err := net.SplitHostPort(address)
	if err != nil || !o.inUse || o.host == "" {
		return address
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return address
	}
	return net.JoinHostPort(o.host, port)
}

// addressOf returns what to dial for a node.
func (n *Network) addressOf(node string) (address string, known bool) {
	address, known = n.cfg.Address(node)
	n.mu.RLock()
	l := n.links[node]
	n.mu.RUnlock()
	if known && l != nil {
		address = l.origin.resolve(address)
	}
	return address, known
}
