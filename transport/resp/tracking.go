package resp

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
)

// CLIENT TRACKING and its relatives, and what the commands of such clients have shown. See trackingTable.

// trackingOptions are those of CLIENT TRACKING.
type trackingOptions struct {
	redirect      *conn // who gets the messages; nil: the client itself
	broadcast     bool
	prefixes      []string // of a client with broadcast; "" is all keys
	optIn, optOut bool
	noLoop        bool
}

// maxPrefixes is how many prefixes a client may have. Each change is compared with them.
const maxPrefixes = 256

func clientTracking(c *conn, q query, r *reply) error {
	o, err := c.parseTracking(q.args[2:])
	if err != nil {
		return err
	}
	switch strings.ToLower(string(q.args[1])) {
	case "on":
	case "off":
		c.endTracking()
		r.ok()
		return nil
	default:
		return errSyntax
	}
	if err := o.check(c.tracking); err != nil {
		return err
	}
	if o.broadcast && len(o.prefixes) == 0 && (c.tracking == nil || !slices.Contains(c.tracking.prefixes, "")) {
		o.prefixes = []string{""}
	}
	if c.tracking == nil {
		c.tracking = &tracking{conn: c, user: c.session.User, keys: map[string]state{}, writes: map[string]*ownWrite{}}
		c.tracking.memory.Account = c.account
	}
	begun := c.server.tracked.set(c.tracking, o)
	c.relabel(func(l *label) { l.tracking = o.label() })
	ctx, cancel := c.limited()
	defer cancel()
	select {
	case <-begun:
	case <-ctx.Done(): // some group has no leader. The client is told at once to drop what it reads there
	}
	r.ok()
	return nil
}

func (c *conn) parseTracking(args [][]byte) (o trackingOptions, err error) {
	for ; len(args) > 0; args = args[1:] {
		switch option := strings.ToLower(string(args[0])); {
		case option == "redirect" && len(args) > 1:
			if o.redirect != nil {
				return o, failure("ERR A client can only redirect to a single other client")
			}
			id, ok := number.ParseInteger(args[1])
			if !ok {
				return o, errNotInteger
			}
			if o.redirect = c.peerOf(id); o.redirect == nil {
				return o, failure("ERR The client ID you want redirect to does not exist")
			}
			args = args[1:]
		case option == "prefix" && len(args) > 1:
			if len(o.prefixes) == maxPrefixes || len(args[1]) > op.MaxKey {
				return o, failure("ERR a client can have 256 prefixes, of 4096 bytes each")
			}
			o.prefixes, args = append(o.prefixes, string(args[1])), args[1:]
		case option == "bcast":
			o.broadcast = true
		case option == "optin":
			o.optIn = true
		case option == "optout":
			o.optOut = true
		case option == "noloop":
			o.noLoop = true
		default:
			return o, errSyntax
		}
	}
	return o, nil
}

// peerOf returns the connection with an id, if it belongs to the same user.
func (c *conn) peerOf(id int64) *conn {
	all := c.server.conns()
	if i := slices.IndexFunc(all, func(x *conn) bool { return x.id == id && x.user() == c.user() }); i >= 0 {
		return all[i]
	}
	return nil
}

// check refuses options that do not fit together, or to those that the client has. old is nil if it has none.
func (o *trackingOptions) check(old *tracking) error {
	if old == nil {
		old = &tracking{trackingOptions: trackingOptions{broadcast: o.broadcast}}
	}
	switch {
	case len(o.prefixes) > 0 && !o.broadcast:
		return failure("ERR PREFIX option requires BCAST mode to be enabled")
	case o.broadcast != old.broadcast:
		return failure("ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.")
	case o.broadcast && (o.optIn || o.optOut):
		return failure("ERR OPTIN and OPTOUT are not compatible with BCAST")
	case o.optIn && o.optOut:
		return failure("ERR You can't specify both OPTIN mode and OPTOUT mode")
	case o.optIn && old.optOut, o.optOut && old.optIn:
		return failure("ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.")
	case len(o.prefixes)+len(old.prefixes) > maxPrefixes:
		return failure("ERR a client can have 256 prefixes")
	}
	for i, prefix := range o.prefixes {
		for _, other := range old.prefixes {
			if overlap(prefix, other) {
				return failure("ERR Prefix '" + prefix + "' overlaps with an existing prefix '" + other + "'. Prefixes for a single client must not overlap.")
			}
		}
		for _, other := range o.prefixes[i+1:] {
			if overlap(prefix, other) {
				return failure("ERR Prefix '" + prefix + "' overlaps with another provided prefix '" + other + "'. Prefixes for a single client must not overlap.")
			}
		}
	}
	return nil
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// trackingLabel is what CLIENT LIST shows.
type trackingLabel struct {
	flags    string // "" if it is off
	redirect int64  // the id of the connection that gets the messages, or 0
}

func (o *trackingOptions) label() trackingLabel {
	l := trackingLabel{flags: "t"}
	if o.redirect != nil {
		l.redirect = o.redirect.id
	}
	if o.broadcast {
		l.flags = "tB"
	}
	return l
}

// endTracking ends CLIENT TRACKING, if it is on.
func (c *conn) endTracking() {
	if c.tracking != nil {
		c.server.tracked.leave(c.tracking)
		c.tracking = nil
		c.relabel(func(l *label) { l.tracking = trackingLabel{} })
	}
}

func clientCaching(c *conn, q query, r *reply) error {
	t := c.tracking
	if t == nil {
		return failure("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	}
	switch strings.ToLower(string(q.args[1])) {
	case "yes":
		if !t.optIn {
			return failure("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
		}
	case "no":
		if !t.optOut {
			return failure("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
		}
	default:
		return errSyntax
	}
	t.caching = true
	r.ok()
	return nil
}

// redirection is the answer to CLIENT GETREDIR: -1 if tracking is off.
func (l trackingLabel) redirection() int64 {
	if l.flags == "" {
		return -1
	}
	return l.redirect
}

func clientTrackingInfo(c *conn, _ query, r *reply) error {
	flags, prefixes := []string{"off"}, []string(nil)
	if t := c.tracking; t != nil {
		flags, prefixes = []string{"on"}, slices.Sorted(slices.Values(t.prefixes))
		for _, f := range []struct {
			name string
			set  bool
		}{
			{"bcast", t.broadcast},
			{"optin", t.optIn}, {"caching-yes", t.optIn && t.caching},
			{"optout", t.optOut}, {"caching-no", t.optOut && t.caching},
			{"noloop", t.noLoop}, {"broken_redirect", t.redirect != nil && t.redirect.ctx.Err() != nil},
		} {
			if f.set {
				flags = append(flags, f.name)
			}
		}
	}
	r.dict(3)
	r.text("flags")
	r.set(len(flags))
	r.texts(flags...)
	r.field("redirect", c.label.tracking.redirection())
	r.text("prefixes")
	r.array(len(prefixes))
	r.texts(prefixes...)
	return nil
}
