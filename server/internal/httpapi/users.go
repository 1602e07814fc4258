package httpapi

import (
	"errors"
	"net/http"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
)

// user returns who makes the request: the one that the header Authorization names, with a secret.
func (c *call) user() (*access.User, *problem) {
	u, p := c.identify()
	if p != nil {
		return nil, p
	}
	if err := u.Seat(c.client.account); err != nil {
		c.client.wire.EndAfterAnswer() // it would keep a place that counts for no user
		return nil, tooBusy(err.Error())
	}
	if err := u.Spend(); err != nil {
		return nil, tooBusy(err.Error())
	}
	return u, nil
}

func (c *call) identify() (*access.User, *problem) {
	name, secret, named := c.request.BasicAuth()
	from := c.client.from
	visitor := c.server.cfg.Users.Visitor(from)
	switch {
	case visitor.MayAll(), visitor.Unknown():
		return visitor, nil
	case !named:
		return c.withoutLogin(visitor, from)
	}
	if !c.server.cfg.Users.Has(name) { // the header ends the name at its first colon
		name = strings.ReplaceAll(name, "%3A", ":")
	}
	c.client.wire.Watch() // the check of a secret may wait for its turn
	u, err := c.server.cfg.Users.LogIn(c.client.ctx, from, name, secret)
	c.client.wire.Unwatch()
	switch {
	case errors.Is(err, access.ErrBusy):
		return nil, tooBusy(err.Error())
	case err != nil:
		return nil, &problem{status: http.StatusUnauthorized, kind: "unauthorized", field: "Authorization", detail: err.Error()}
	}
	return u, nil
}

// withoutLogin returns the user of the client's certificate.
func (c *call) withoutLogin(visitor *access.User, from access.Origin) (*access.User, *problem) {
	u := c.server.cfg.Users.Admit(visitor, func() access.Origin { return from })
	if u.Name() != "" {
		return u, nil
	}
	detail := "this cluster has users: send a name and a secret"
	if u.Barred() {
		detail = access.ErrProtected.Error()
	}
	return nil, &problem{status: http.StatusUnauthorized, kind: "unauthorized", field: "Authorization", detail: detail}
}
