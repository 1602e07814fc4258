package placement

import "slices"

// Certificate is one that the CA of the cluster has signed.
type Certificate struct {
	Serial string `codec:"serial"` // in hexadecimal
	Ends   int64  `codec:"ends"`   // when it ends by itself, in ms since the Unix epoch
	// Node is the node that has used it, or "".
	Node string `codec:"node,omitempty"`
}

const (
	// maxRevoked is how many revoked certificates that have not ended a cluster can have.
	maxRevoked = 1000
	// maxUsed is how many certificates the map has of each node: the one in use, and some that it has replaced.
	maxUsed   = 4
	maxSerial = 40 // hexadecimal digits: 20 bytes, see RFC 5280
)

func (c Certificate) check() error {
	notHex := func(c rune) bool { return (c < '0' || c > '9') && (c < 'a' || c > 'f') }
	if c.Serial == "" || len(c.Serial) > maxSerial || slices.ContainsFunc([]rune(c.Serial), notHex) {
		return refuse("serial", "is %.50q; it must have 1 to %d hexadecimal digits", c.Serial, maxSerial)
	}
	return nil
}

// WithRevoked adds a certificate that nodes refuse from then on, and forgets those that have ended at the time now.
func (m Map) WithRevoked(c Certificate, now int64) (Map, error) {
	if err := c.check(); err != nil {
		return m, err
	}
	if slices.ContainsFunc(m.Revoked, func(old Certificate) bool { return old.Serial == c.Serial }) {
		return m, nil
	}
	revoked := slices.DeleteFunc(slices.Clone(m.Revoked), func(old Certificate) bool { return old.Ends < now })
	if len(revoked) >= maxRevoked {
		return m, refuse("certificates", "%d are revoked, the limit: replace the CA", len(revoked))
	}
	m.Revoked = append(revoked, c)
	m.Epoch++
	return m, nil
}

// Uses reports whether the map has a certificate as one that a node has used.
func (m Map) Uses(c Certificate) bool { return slices.Contains(m.Used, c) }

// WithUsed notes the certificate that a node uses now. So it can be revoked when the node is removed. It forgets those that have ended
// at the time now, and the oldest ones of a node that has too many.
func (m Map) WithUsed(c Certificate, now int64) (Map, error) {
	if err := c.check(); err != nil {
		return m, err
	}
	if _, member := m.Nodes.find(c.Node); !member || m.Uses(c) || c.Ends < now {
		return m, nil
	}
	newer := 1
	m.Used = append(slices.Clone(m.Used), c)
	for i, old := range slices.Backward(m.Used[:len(m.Used)-1]) {
		if old.Node == c.Node {
			newer++
		}
		if old.Ends < now || old.Node == c.Node && newer > maxUsed {
			m.Used = slices.Delete(m.Used, i, i+1)
		}
	}
	m.Epoch++
	return m, nil
}

// Dismiss removes a node that has no replicas, and revokes the certificates that it has used.
func (m Map) Dismiss(node string, now int64) (Map, error) {
	next, err := m.WithoutNode(node)
	for _, c := range m.Used {
		if err == nil && c.Node == node && c.Ends >= now {
			next, err = next.WithRevoked(c, now)
		}
	}
	if err != nil {
		return m, err
	}
	next.Used = slices.DeleteFunc(slices.Clone(next.Used), func(c Certificate) bool { return c.Node == node })
	return next, nil
}
