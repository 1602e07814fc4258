package admin

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// ACL LOG shows which clients of this node were refused last, and why.

const (
	// maxDenials is how many denials are kept.
	maxDenials = 128
	// maxDenied is how many bytes are kept of a name that a client has sent.
	maxDenied = 128
	// sameDenial is how long equal denials count as one. So nobody can push out those of others.
	sameDenial = time.Minute
)

// denial is a refusal, or several equal ones.
type denial struct {
	id, count   int64
	reason      string // auth, command, key or channel
	object      string // the command, or the key or channel
	user        string
	client      string // as in CLIENT LIST
	first, last time.Time
}

// denials are the last ones, the newest first. The zero value has none.
type denials struct {
	mu     sync.Mutex
	nextID int64
	list   []denial
}

func (d *denials) add(c *Client, reason, user, object string) {
	user, object, now := user[:min(len(user), maxDenied)], object[:min(len(object), maxDenied)], time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	same := func(old denial) bool {
		return old.reason == reason && old.object == object && old.user == user && now.Sub(old.last) < sameDenial
	}
	if i := slices.IndexFunc(d.list, same); i >= 0 {
		d.list[i].count++
		d.list[i].last = now
		return
	}
	// Without the copies, the log would keep the memory of the whole names.
	d.list = slices.Insert(d.list[:min(len(d.list), maxDenials-1)], 0, denial{d.nextID, 1, reason, strings.Clone(object), strings.Clone(user), c.describe(), now, now})
	d.nextID++
}

// LogDenial adds an entry to ACL LOG. reason is auth, command, key or channel.
func (c *Client) LogDenial(reason, user, object string) {
	c.Server.denials.add(c, reason, user, object)
}

// aclLog takes the number of denials, or RESET.
func aclLog(c *Client, q command.Request, r *wire.Reply) error {
	d, most := &c.Server.denials, int64(10)
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(q.Args) == 2 {
		if strings.EqualFold(string(q.Args[1]), "reset") {
			d.list = nil
			r.OK()
			return nil
		}
		var ok bool
		if most, ok = number.ParseInteger(q.Args[1]); !ok || most < 0 {
			return wire.ErrNotInteger
		}
	}
	last := d.list[:min(int64(len(d.list)), most)]
	r.Array(len(last))
	for _, x := range last {
		r.Dict(10)
		r.Field("count", x.count)
		r.Texts("reason", x.reason, "context", "toplevel", "object", x.object, "username", x.user)
		r.Texts("age-seconds", strconv.FormatFloat(time.Since(x.first).Seconds(), 'f', 3, 64), "client-info", x.client)
		r.Field("entry-id", x.id)
		r.Field("timestamp-created", x.first.UnixMilli())
		r.Field("timestamp-last-updated", x.last.UnixMilli())
	}
	return nil
}
