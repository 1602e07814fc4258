package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/transport/certs"
)

// asClient refuses operations that only nodes may send, or that the user may not do. It notes the owner of a new session.
func (c *serverConn) asClient(req *op.Request) *op.Error {
	if err := c.use(c.cfg.Users.Admit(c.user, c.clientOrigin)); err != nil {
		return err
	}
	if err := c.user.Spend(); err != nil {
		return op.Unavailable("%v", err)
	}
	req.By = c.user.Name()
	if !c.user.MayAll() {
		req.Owner = op.OwnerAt("user " + req.By)
	}
	if o, opens := req.Op.(op.OpenSession); opens {
		if o.Owner = req.Owner; o.Owner == 0 {
			o.Owner = ownerAt(c.conn.RemoteAddr())
		}
		req.Op = o
		req.Raw = op.AppendCommand(nil, req.Command())
	}
	if o, fenced := req.Op.(txnop.Fenced); fenced {
		req.Untrusted = o.Since != 0 && !c.user.Writes(o.Name)
	}
	if err := opcodec.CheckClient(req.Op); err != nil {
		return err
	}
	return opcodec.Forbids(req.Op, c.user)
}

func (c *serverConn) clientOrigin() access.Origin { return certs.OriginOf(c.conn.Conn) }

// login checks the secret, and gives the connection to the user.
func (c *serverConn) login(o clusterop.Login) op.Result {
	if c.cfg.Users.Anybody().Unknown() {
		return op.Fail(op.Unavailable("this node does not know the users of the cluster yet"))
	}
	u, err := c.cfg.Users.LogIn(context.Background(), c.clientOrigin(), o.Name, o.Secret)
	switch {
	case errors.Is(err, access.ErrBusy):
		return op.Fail(op.Unavailable("%v", err))
	case err != nil:
		return op.Fail(&op.Error{Kind: op.KindForbidden, Message: err.Error()})
	}
	return op.Result{Err: c.use(u)}
}

// use lets a user have the connection. If the user or the node has too many, the connection ends.
func (c *serverConn) use(u *access.User) *op.Error {
	refusal := c.seat(u)
	if refusal != nil {
		c.drain(refusal)
	}
	return refusal
}

func (c *serverConn) seat(u *access.User) *op.Error {
	if c.reserved && !u.MayAll() {
		return c.server.errFull()
	}
	if u == c.user {
		return nil
	}
	if err := u.Seat(c.account); err != nil {
		return op.Unavailable("%v", err)
	}
	c.user = u
	return nil
}

// ownerAt returns the owner of sessions that are opened from an address. The port does not count,
// and neither does the host's part of an IPv6 address: a client has as many of these as it likes.
func ownerAt(addr net.Addr) uint64 {
	at, err := netip.ParseAddrPort(addr.String())
	if err != nil {
		return op.OwnerAt(addr.String())
	}
	ip := at.Addr().Unmap().WithZone("")
	if ip.Is6() {
		network, _ := ip.Prefix(64) // every address has 64 bits
		ip = network.Addr()
	}
	return op.OwnerAt(ip.String())
}
