package peercall

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// claim sends a call that consists of claims. Reads need these calls often. So they have a short
// encoding of their own.
func (c *Client) claim(ctx context.Context, node string, kind Kind, claims ...consensus.Claim) ([]byte, error) {
	b := []byte{byte(kind)}
	for _, x := range claims {
		b = binary.BigEndian.AppendUint64(b, x.Group)
		b = binary.BigEndian.AppendUint64(b, x.Term)
	}
	if quiet := c.Quiet(node); quiet != 0 { // so the other node knows this form
		b = binary.BigEndian.AppendUint64(b, quiet)
	}
	return c.Call(ctx, node, b)
}

// Confirm asks a node which claims are still true there.
func (c *Client) Confirm(ctx context.Context, node string, claims []consensus.Claim) []bool {
	reply, err := c.claim(ctx, node, Confirm, claims...)
	if err != nil || len(reply) != len(claims) {
		return nil
	}
	yes := make([]bool, len(claims))
	for i := range yes {
		yes[i] = reply[i] == 1
	}
	return yes
}

// Recall asks a replica to return its lease.
func (c *Client) Recall(ctx context.Context, node string, group, term uint64) bool {
	reply, err := c.claim(ctx, node, Recall, consensus.Claim{Group: group, Term: term})
	return err == nil && len(reply) == 1 && reply[0] == 1
}

// Confirmed calls consensus.Host.Confirmed of another node.
func (c *Client) Confirmed(ctx context.Context, node string, group, term uint64) (age time.Duration, free string, ok bool) {
	reply, err := c.claim(ctx, node, Confirmed, consensus.Claim{Group: group, Term: term})
	if err != nil || len(reply) < 8 {
		return 0, "", false
	}
	return time.Duration(binary.BigEndian.Uint64(reply)), string(reply[8:]), true
}

// Lease asks for leases of groups that node leads. The state of each must reach its index, and 0 says that
// there is no lease. now is that node's time.
func (c *Client) Lease(ctx context.Context, node string, claims []consensus.Claim) (indexes []uint64, now int64) {
	reply, err := c.claim(ctx, node, Lease, claims...)
	if err != nil || len(reply) != 8*(len(claims)+1) {
		return nil, 0
	}
	now = int64(binary.BigEndian.Uint64(reply))
	indexes = make([]uint64, len(claims))
	for i := range indexes {
		indexes[i] = binary.BigEndian.Uint64(reply[8*(i+1):])
	}
	return indexes, now
}

// decodeClaims returns no claims if b is malformed.
func decodeClaims(b []byte) (claims []consensus.Claim, quiet uint64) {
	for ; len(b) >= 16; b = b[16:] {
		claims = append(claims, consensus.Claim{Group: binary.BigEndian.Uint64(b), Term: binary.BigEndian.Uint64(b[8:])})
	}
	switch len(b) {
	case 0:
		return claims, 0
	case 8:
		return claims, binary.BigEndian.Uint64(b)
	}
	return nil, 0
}

// AnswerClaims answers a call that consists of claims. clock returns the cluster time.
func AnswerClaims(ctx context.Context, host *consensus.Host, clock func() int64, from string, kind Kind, body []byte) ([]byte, error) {
	claims, quiet := decodeClaims(body)
	if len(claims) == 0 {
		return nil, ErrShort
	}
	var answer []byte
	first := claims[0]
	switch kind {
	case Confirm:
		for _, c := range claims {
			answer = append(answer, yesOrNo(host.InTerm(c, from, quiet)))
		}
	case Recall:
		answer = []byte{yesOrNo(host.ReturnLease(first.Group, first.Term))}
	case Confirmed:
		if age, free, ok := host.Confirmed(first.Group, first.Term); ok {
			answer = append(binary.BigEndian.AppendUint64(nil, uint64(age)), free...)
		}
	case Lease:
		indexes := host.GrantLeases(ctx, from, claims, quiet)
		answer = binary.BigEndian.AppendUint64(nil, uint64(clock()))
		for _, index := range indexes {
			answer = binary.BigEndian.AppendUint64(answer, index)
		}
	}
	return answer, nil
}

func yesOrNo(yes bool) byte {
	if yes {
		return 1
	}
	return 0
}
