package resp

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/tracking"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// CLIENT TRACKING and its relatives. See package tracking.

func trackingCommands() []subcommand {
	return []subcommand{
		{Name: "tracking", Arity: -3, Summary: "Turns on or off the invalidations for a client's cache.",
			Traits: command.SetsTracking | command.Barrier, serve: clientTracking},
		{Name: "caching", Arity: 3, Summary: "Says whether the reads of the next command are tracked.", serve: clientCaching},
		{Name: "getredir", Arity: 2, Summary: "Shows which connection gets this one's invalidations.", serve: clientRedirection},
		{Name: "trackinginfo", Arity: 2, Summary: "Shows the options of CLIENT TRACKING.", serve: clientTrackingInfo},
	}
}

func clientTracking(c *conn, q command.Request, r *wire.Reply) error {
	o, err := c.parseTracking(q.Args[2:])
	if err != nil {
		return err
	}
	switch strings.ToLower(string(q.Args[1])) {
	case "on":
	case "off":
		c.endTracking()
		r.OK()
		return nil
	default:
		return wire.ErrSyntax
	}
	if err := o.Check(c.session.Tracking); err != nil {
		return err
	}
	if o.Broadcast && len(o.Prefixes) == 0 && (c.session.Tracking == nil || !slices.Contains(c.session.Tracking.Prefixes, "")) {
		o.Prefixes = []string{""}
	}
	if c.session.Tracking == nil {
		c.session.Tracking = c.server.tracked.NewClient(c.session.User(), c.session.Account)
	}
	if redirect := o.To.(receiver).redirect; redirect != nil {
		redirect.input.listen()
	}
	c.server.tracked.Set(c.session.Tracking, o)
	c.session.Relabel(func(l *session.Label) { showTracking(l, o) })
	ctx, cancel := c.session.Time.Usual()
	defer cancel()
	c.server.tracked.AwaitFeeds(ctx) // if a group has no leader, the client is told at once to drop what it reads there
	c.server.tracked.Confirm(c.session.Tracking)
	r.OK()
	return nil
}

func (c *conn) parseTracking(args [][]byte) (o tracking.Options, err error) {
	if c.session.ClusterPort {
		o.Serves = func(group uint64) bool {
			view := c.port.view()
			return view.IsMasterOf(group) || view.Mirrors(group)
		}
	}
	to := receiver{of: c}
	for ; len(args) > 0; args = args[1:] {
		switch option := strings.ToLower(string(args[0])); {
		case option == "redirect" && len(args) > 1:
			if to.redirect != nil {
				return o, wire.Error("ERR A client can only redirect to a single other client")
			}
			id, ok := number.ParseInteger(args[1])
			if !ok {
				return o, wire.ErrNotInteger
			}
			if to.redirect = c.peerOf(id); to.redirect == nil {
				return o, wire.Error("ERR The client ID you want redirect to does not exist")
			}
			args = args[1:]
		case option == "prefix" && len(args) > 1:
			if len(o.Prefixes) == tracking.MaxPrefixes || len(args[1]) > op.MaxLongKey {
				return o, wire.Error("ERR a client can have 256 prefixes, of 4096 bytes each")
			}
			o.Prefixes, args = append(o.Prefixes, string(args[1])), args[1:]
		case option == "bcast":
			o.Broadcast = true
		case option == "optin":
			o.OptIn = true
		case option == "optout":
			o.OptOut = true
		case option == "noloop":
			o.NoLoop = true
		default:
			return o, wire.ErrSyntax
		}
	}
	o.To = to
	return o, nil
}

// peerOf returns the connection with an id, if it belongs to the same user.
func (c *conn) peerOf(id int64) *conn {
	all := c.server.conns()
	if i := slices.IndexFunc(all, func(x *conn) bool { return x.session.ID == id && x.admin.UserName() == c.admin.UserName() }); i >= 0 {
		return all[i]
	}
	return nil
}

// showTracking sets what CLIENT LIST shows.
func showTracking(l *session.Label, o tracking.Options) {
	l.TrackingFlags = "t"
	if o.Broadcast {
		l.TrackingFlags = "tB"
	}
	l.Redirect = 0
	if redirect := o.To.(receiver).redirect; redirect != nil {
		l.Redirect = redirect.session.ID
	}
}

// endTracking ends CLIENT TRACKING, if it is on.
func (c *conn) endTracking() {
	if c.session.Tracking != nil {
		c.server.tracked.Leave(c.session.Tracking)
		c.session.Tracking = nil
		c.session.Relabel(func(l *session.Label) { l.TrackingFlags = "" })
	}
}

func clientCaching(c *conn, q command.Request, r *wire.Reply) error {
	t := c.session.Tracking
	if t == nil {
		return wire.Error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	}
	switch strings.ToLower(string(q.Args[1])) {
	case "yes":
		if !t.OptIn {
			return wire.Error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
		}
	case "no":
		if !t.OptOut {
			return wire.Error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
		}
	default:
		return wire.ErrSyntax
	}
	t.Caching = true
	r.OK()
	return nil
}

func clientRedirection(c *conn, _ command.Request, r *wire.Reply) error {
	label := c.session.Label()
	r.Integer(label.Redirection())
	return nil
}

func clientTrackingInfo(c *conn, _ command.Request, r *wire.Reply) error {
	flags, prefixes := []string{"off"}, []string(nil)
	if t := c.session.Tracking; t != nil {
		flags, prefixes = []string{"on"}, slices.Sorted(slices.Values(t.Prefixes))
		redirect := t.To.(receiver).redirect
		for _, f := range []struct {
			name string
			set  bool
		}{
			{"bcast", t.Broadcast},
			{"optin", t.OptIn}, {"caching-yes", t.OptIn && t.Caching},
			{"optout", t.OptOut}, {"caching-no", t.OptOut && t.Caching},
			{"noloop", t.NoLoop}, {"broken_redirect", redirect != nil && redirect.ctx.Err() != nil},
		} {
			if f.set {
				flags = append(flags, f.name)
			}
		}
	}
	r.Dict(3)
	r.Text("flags")
	r.Set(len(flags))
	r.Texts(flags...)
	label := c.session.Label()
	r.Field("redirect", label.Redirection())
	r.Text("prefixes")
	r.Array(len(prefixes))
	r.Texts(prefixes...)
	return nil
}

// invalidationChannel is where clients with RESP2 get invalidations, on the connection that REDIRECT names.
const invalidationChannel = "__redis__:invalidate"

// receiver is the tracking.Receiver of a connection.
type receiver struct {
	of       *conn
	redirect *conn // who gets the messages; nil: the client itself
}

func (m receiver) Invalidate(keys [][]byte) {
	to := cmp.Or(m.redirect, m.of)
	label := to.session.Label()
	switch {
	case to != m.of && to.ctx.Err() != nil:
		if m.of.session.Label().Proto > 2 {
			m.of.Push(wire.NewPush("tracking-redir-broken", int(to.session.ID)))
		}
	case label.Proto > 2:
		to.Push(wire.NewPush("invalidate", keys))
	case m.redirect != nil && label.Subscribes():
		to.Push(wire.NewPush("message", invalidationChannel, keys))
	}
}
