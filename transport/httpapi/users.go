package httpapi

import (
	"errors"
	"net/http"
	"strings"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/certs"
)

// user returns who makes the request: the one that the header Authorization names, with a secret.
func (c *call) user() (*access.User, *problem) {
	u, p := c.identify()
	if p != nil {
		return nil, p
	}
	if err := u.Seat(c.client.account); err != nil {
		c.out.Header().Set("Connection", "close") // it would keep a place that counts for no user
		return nil, tooBusy(err.Error())
	}
	if err := u.Spend(); err != nil {
		return nil, tooBusy(err.Error())
	}
	return u, nil
}

func (c *call) identify() (*access.User, *problem) {
	name, secret, named := c.request.BasicAuth()
	anybody := c.server.cfg.Users.Anybody()
	switch {
	case anybody.MayAll(), anybody.Unknown():
		return anybody, nil
	case !named:
		if u := c.server.cfg.Users.Recognized(anybody, func() string { return certs.UserAt(c.client.Conn) }); u != anybody {
			return u, nil
		}
		return nil, &problem{status: http.StatusUnauthorized, kind: "unauthorized", field: "Authorization", detail: "this cluster has users: send a name and a secret"}
	}
	if !c.server.cfg.Users.Has(name) { // the header ends the name at its first colon
		name = strings.ReplaceAll(name, "%3A", ":")
	}
	u, err := c.server.cfg.Users.LoginFrom(c.request.Context(), c.request.RemoteAddr, name, secret)
	switch {
	case errors.Is(err, access.ErrBusy):
		return nil, tooBusy(err.Error())
	case err != nil:
		return nil, &problem{status: http.StatusUnauthorized, kind: "unauthorized", field: "Authorization", detail: err.Error()}
	}
	return u, nil
}
