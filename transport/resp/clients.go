package resp

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/internal/certs"
	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// The subcommands of CLIENT.

// label is what CLIENT LIST shows of a connection.
type label struct {
	name   string
	user   string // who has logged in, "" if nobody has
	lib    string // name and version of the client's library
	ver    string
	last   time.Time              // time of the last read
	idle   bool                   // no command had begun by then
	topics [pubsub.TopicKinds]int // number of its subscriptions
	db     command.DB             // the selected one

	tracking trackingLabel
	monitors bool
}

func (l *label) listens() bool { return l.topics != [pubsub.TopicKinds]int{} }

func (c *conn) relabel(change func(l *label)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.label)
}

// setMulti changes the transaction of the connection.
func (c *conn) setMulti(m multi) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.multi = m
	c.session.Level = m.readLevel(c.readMode)
	c.queued.Set(m.bytes)
}

// shown returns what other connections may see of this one.
func (c *conn) shown() (label, multi) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.label, c.multi
}

// user returns the name of the connection's user, as Redis has it.
func (c *conn) user() string {
	l, _ := c.shown()
	return cmp.Or(l.user, certs.UserAt(c.conn.Conn), defaultUser)
}

const errClientPause = wire.Error("ERR CLIENT PAUSE is not supported: other nodes would keep serving. Stop the clients instead")

func clientCommands() []subcommand {
	return []subcommand{
		{"id", 2, func(c *conn, _ command.Request, r *wire.Reply) error { r.Integer(c.id); return nil }},
		{"getname", 2, clientName},
		{"setname", 3, clientSetName},
		{"setinfo", 4, clientSetInfo},
		{"info", 2, func(c *conn, _ command.Request, r *wire.Reply) error { r.Verbatim(c.describe() + "\n"); return nil }},
		{"list", -2, forAdmins(clientList)},
		{"kill", -3, forAdmins(clientKill)},
		{"reply", 3, clientReply},
		{"unblock", -3, forAdmins(clientUnblock)},
		{"pause", -3, failWith(errClientPause)},
		{"tracking", -3, clientTracking},
		{"caching", 3, clientCaching},
		{"getredir", 2, func(c *conn, _ command.Request, r *wire.Reply) error {
			r.Integer(c.label.tracking.redirection())
			return nil
		}},
		{"trackinginfo", 2, clientTrackingInfo},
		{"no-evict", 3, clientSwitch},
		{"no-touch", 3, clientSwitch},
	}
}

func clientName(c *conn, _ command.Request, r *wire.Reply) error {
	r.Record([]byte(c.label.name), c.label.name != "")
	return nil
}

func clientSetName(c *conn, q command.Request, r *wire.Reply) error {
	if err := checkName(q.Args[1]); err != nil {
		return err
	}
	c.relabel(func(l *label) { l.name = string(q.Args[1]) })
	r.OK()
	return nil
}

func clientSetInfo(c *conn, q command.Request, r *wire.Reply) error {
	if err := checkName(q.Args[2]); err == errLongName {
		return err
	} else if err != nil {
		return wire.Error("ERR " + strings.ToLower(string(q.Args[1])) + " cannot contain spaces, newlines or special characters.")
	}
	value := string(q.Args[2])
	switch strings.ToUpper(string(q.Args[1])) {
	case "LIB-NAME":
		c.relabel(func(l *label) { l.lib = value })
	case "LIB-VER":
		c.relabel(func(l *label) { l.ver = value })
	default:
		return wire.Error("ERR Unrecognized option '" + string(q.Args[1]) + "'")
	}
	r.OK()
	return nil
}

// describe returns the connection's line in CLIENT LIST, with the fields of Redis. Commands are
// removed from the buffer before they run, so the buffer is shown as empty.
func (c *conn) describe() string {
	l, m := c.shown()
	flags, queued, cmd := "N", -1, "NULL"
	switch {
	case l.monitors:
		flags = "O"
	case l.listens():
		flags = "P"
	case m.open:
		flags, queued = "x", len(m.queue)
	}
	if l.tracking.flags != "" {
		flags = strings.TrimPrefix(flags, "N") + l.tracking.flags
	}
	if last := c.last.Load(); last != nil {
		cmd = last.Name
	}
	waiting, bytes, proto := c.out.waiting()
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d watch=%d "+
		"qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=%d rbs=0 rbp=0 obl=%d oll=%d omem=%d tot-mem=%d events=r cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s",
		c.id, c.conn.RemoteAddr(), c.conn.LocalAddr(), descriptor(c.conn.Conn), l.name, int(time.Since(c.since).Seconds()), int(time.Since(l.last).Seconds()),
		flags, l.db, l.topics[pubsub.ChannelTopic], l.topics[pubsub.PatternTopic], l.topics[pubsub.ShardTopic], queued, m.watches, m.bytes, bytes, waiting, bytes, c.account.Held(), cmd, c.user(), l.tracking.redirection(), proto, l.lib, l.ver)
}

// descriptor returns the file descriptor of a connection, or -1.
func descriptor(c net.Conn) int {
	number := -1
	if file, ok := c.(syscall.Conn); ok {
		if raw, err := file.SyscallConn(); err == nil {
			// If it fails, the connection has ended and has no descriptor.
			_ = raw.Control(func(fd uintptr) { number = int(fd) })
		}
	}
	return number
}

// clientList supports TYPE and ID.
func clientList(c *conn, q command.Request, r *wire.Reply) error {
	wanted, err := parseClientList(q.Args[1:])
	if err != nil {
		return err
	}
	conns := c.server.conns()
	slices.SortFunc(conns, func(a, b *conn) int { return cmp.Compare(a.id, b.id) })
	var text strings.Builder
	for _, x := range conns {
		if wanted(x) {
			text.WriteString(x.describe() + "\n")
		}
	}
	r.Verbatim(text.String())
	return nil
}

// maxIDs is the maximum number of ids in CLIENT LIST, because each is compared with all
// connections.
const maxIDs = 4096

// parseClientList returns which connections are wanted.
func parseClientList(args [][]byte) (wanted func(*conn) bool, err error) {
	if len(args) == 0 {
		return func(*conn) bool { return true }, nil
	}
	switch option := strings.ToUpper(string(args[0])); {
	case option == "TYPE" && len(args) == 2:
		return ofType(string(args[1]))
	case option == "ID" && len(args)-1 > maxIDs:
		return nil, wire.Error("ERR CLIENT LIST takes " + strconv.Itoa(maxIDs) + " ids at most")
	case option == "ID" && len(args) > 1:
		var ids []int64
		for _, a := range args[1:] {
			id, ok := number.ParseInteger(a)
			if !ok {
				return nil, wire.Error("ERR Invalid client ID")
			}
			ids = append(ids, id)
		}
		return func(x *conn) bool { return slices.Contains(ids, x.id) }, nil
	}
	return nil, wire.ErrSyntax
}

// ofType returns which connections have a type of Redis: normal or pubsub.
func ofType(name string) (func(*conn) bool, error) {
	if !slices.Contains([]string{"normal", "master", "replica", "slave", "pubsub"}, strings.ToLower(name)) {
		return nil, wire.Error("ERR Unknown client type '" + name + "'")
	}
	return func(x *conn) bool {
		l, _ := x.shown()
		return strings.EqualFold(name, "pubsub") && l.listens() || strings.EqualFold(name, "normal") && !l.listens()
	}, nil
}

// clientKill takes the address of a connection, or filters. A connection must match all filters.
func clientKill(c *conn, q command.Request, r *wire.Reply) error {
	if len(q.Args) == 2 {
		for _, x := range c.server.conns() {
			if x.conn.RemoteAddr().String() == string(q.Args[1]) {
				c.end(x)
				r.OK()
				return nil
			}
		}
		return wire.Error("ERR No such client")
	}
	filters, skipMe, err := c.parseClientKill(q.Args[1:])
	if err != nil {
		return err
	}
	killed := int64(0)
	for _, x := range c.server.conns() {
		if skipMe && x == c || slices.ContainsFunc(filters, func(passes func(*conn) bool) bool { return !passes(x) }) {
			continue
		}
		c.end(x)
		killed++
	}
	r.Integer(killed)
	return nil
}

func clientUnblock(c *conn, q command.Request, r *wire.Reply) error {
	failing := len(q.Args) > 2 && strings.EqualFold(string(q.Args[2]), "error")
	id, ok := number.ParseInteger(q.Args[1])
	switch {
	case len(q.Args) > 3:
		return wire.ErrSyntax
	case len(q.Args) > 2 && !failing && !strings.EqualFold(string(q.Args[2]), "timeout"):
		return wire.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	case !ok:
		return wire.ErrNotInteger
	}
	r.Flag(slices.ContainsFunc(c.server.conns(), func(x *conn) bool { return x.id == id && x.blocked.Load().Unblock(failing) }))
	return nil
}

// end closes a connection. It closes its own connection after the answer.
func (c *conn) end(x *conn) {
	if x == c {
		c.closing = true
	} else {
		x.Close()
	}
}

func (c *conn) parseClientKill(args [][]byte) (filters []func(*conn) bool, skipMe bool, err error) {
	const maxFilters = 16 // each is compared with all connections
	if len(args) > 2*maxFilters {
		return nil, false, wire.Error("ERR CLIENT KILL takes " + strconv.Itoa(maxFilters) + " filters at most")
	}
	skipMe = true
	for ; len(args) > 0; args = args[2:] {
		if len(args) == 1 {
			return nil, false, wire.ErrSyntax
		}
		value := string(args[1])
		switch strings.ToUpper(string(args[0])) {
		case "ID":
			id, ok := number.ParseInteger(args[1])
			if !ok || id < 1 {
				return nil, false, wire.Error("ERR client-id should be greater than 0")
			}
			filters = append(filters, func(x *conn) bool { return x.id == id })
		case "ADDR":
			filters = append(filters, func(x *conn) bool { return x.conn.RemoteAddr().String() == value })
		case "LADDR":
			filters = append(filters, func(x *conn) bool { return x.conn.LocalAddr().String() == value })
		case "TYPE":
			passes, err := ofType(value)
			if err != nil {
				return nil, false, err
			}
			filters = append(filters, passes)
		case "USER":
			if value != defaultUser && !c.server.cfg.Users.Has(value) {
				return nil, false, wire.Error("ERR No such user '" + value + "'")
			}
			filters = append(filters, func(x *conn) bool { return x.user() == value })
		case "SKIPME":
			skipMe = strings.EqualFold(value, "yes")
			if !skipMe && !strings.EqualFold(value, "no") {
				return nil, false, wire.ErrSyntax
			}
		default:
			return nil, false, wire.ErrSyntax
		}
	}
	return filters, skipMe, nil
}

func clientReply(c *conn, q command.Request, r *wire.Reply) error {
	switch strings.ToUpper(string(q.Args[1])) {
	case "ON":
		c.out.silence(false)
		r.OK()
	case "OFF":
		c.out.silence(true)
	case "SKIP":
		c.out.skipNext(2) // this answer, and the next one
	default:
		return wire.ErrSyntax
	}
	return nil
}

// clientSwitch accepts ON and OFF for options that have no effect here.
func clientSwitch(_ *conn, q command.Request, r *wire.Reply) error {
	switch strings.ToUpper(string(q.Args[1])) {
	case "ON", "OFF":
		r.OK()
		return nil
	}
	return wire.ErrSyntax
}
