package tracking

import (
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Options are those of CLIENT TRACKING.
type Options struct {
	To            Receiver
	Broadcast     bool
	Prefixes      []string // of a client with broadcast; "" is all keys
	OptIn, OptOut bool
	NoLoop        bool
	// Serves limits Broadcast to some groups. When they change, the client must drop all that it has. It must not block. nil: all groups.
	Serves func(group uint64) bool
}

// MaxPrefixes is how many prefixes a client may have. Each change is compared with them.
const MaxPrefixes = 256

// Check refuses options that do not fit together, or to those that the client has. old is nil if it has none.
func (o *Options) Check(old *Client) error {
	if old == nil {
		old = &Client{Options: Options{Broadcast: o.Broadcast}}
	}
	switch {
	case len(o.Prefixes) > 0 && !o.Broadcast:
		return wire.Error("ERR PREFIX option requires BCAST mode to be enabled")
	case o.Broadcast != old.Broadcast:
		return wire.Error("ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.")
	case o.Broadcast && (o.OptIn || o.OptOut):
		return wire.Error("ERR OPTIN and OPTOUT are not compatible with BCAST")
	case o.OptIn && o.OptOut:
		return wire.Error("ERR You can't specify both OPTIN mode and OPTOUT mode")
	case o.OptIn && old.OptOut, o.OptOut && old.OptIn:
		return wire.Error("ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.")
	case len(o.Prefixes)+len(old.Prefixes) > MaxPrefixes:
		return wire.Error("ERR a client can have 256 prefixes")
	}
	for i, prefix := range o.Prefixes {
		for _, other := range old.Prefixes {
			if overlap(prefix, other) {
				return wire.Error("ERR Prefix '" + prefix + "' overlaps with an existing prefix '" + other + "'. Prefixes for a single client must not overlap.")
			}
		}
		for _, other := range o.Prefixes[i+1:] {
			if overlap(prefix, other) {
				return wire.Error("ERR Prefix '" + prefix + "' overlaps with another provided prefix '" + other + "'. Prefixes for a single client must not overlap.")
			}
		}
	}
	return nil
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// Keeps reports whether the client may keep what the next command reads.
func (t *Client) Keeps() bool { return !(t.OptIn && !t.Caching || t.OptOut && t.Caching) }

// Receiver gets the messages for a client.
type Receiver interface {
	// Invalidate says that keys have changed. nil means all keys. It must not block.
	Invalidate(keys [][]byte)
}
