package admin

import (
	"bytes"
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// The subcommands of CLIENT.

// ClientCommands returns the subcommands of CLIENT, without those of tracking and pauses.
func ClientCommands() []Subcommand {
	return []Subcommand{
		{Name: "id", Arity: 2, Summary: "Shows the number of this connection.", Serve: clientID},
		{Name: "getname", Arity: 2, Summary: "Shows the name of this connection.", Serve: clientName},
		{Name: "setname", Arity: 3, Summary: "Gives this connection a name.",
			Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: clientSetName},
		{Name: "setinfo", Arity: 4, Summary: "Notes the name or version of the client's library.",
			Tips: "request_policy:all_nodes response_policy:all_succeeded", Serve: clientSetInfo},
		{Name: "capa", Arity: -3, Summary: "Accepts the capabilities that a client announces.", Serve: clientCapabilities},
		{Name: "info", Arity: 2, Summary: "Describes this connection.", Tips: "nondeterministic_output", Serve: clientInfo},
		{Name: "list", Arity: -2, ACL: "admin dangerous", Summary: "Describes the connections to this node.",
			Traits: command.ForTenants | command.ForAdmins | command.Barrier, Tips: "nondeterministic_output", Serve: clientList},
		{Name: "kill", Arity: -3, ACL: "admin dangerous", Summary: "Closes the connections that match.",
			Traits: command.ForTenants | command.ForAdmins | command.Barrier, Serve: clientKill},
		{Name: "reply", Arity: 3, Summary: "Turns the replies to this connection on or off.", Serve: clientReply},
		{Name: "unblock", Arity: -3, ACL: "admin dangerous", Summary: "Ends the wait of a blocked connection.",
			Traits: command.ForTenants | command.ForAdmins | command.Barrier, Serve: clientUnblock},
		{Name: "no-evict", Arity: 3, ACL: "admin dangerous", Summary: "Accepts ON or OFF, and changes nothing.",
			Traits: command.ForTenants, Serve: clientSwitch},
		{Name: "no-touch", Arity: 3, Summary: "Says whether this connection's reads count for eviction.", Traits: command.Barrier, Serve: clientNoTouch},
	}
}

func clientID(c *Client, _ command.Request, r *wire.Reply) error {
	r.Integer(c.Session.ID)
	return nil
}

// clientCapabilities accepts any word, as Valkey does. The only known one is redirect, and no node needs to redirect.
func clientCapabilities(_ *Client, _ command.Request, r *wire.Reply) error {
	r.OK()
	return nil
}

func clientInfo(c *Client, _ command.Request, r *wire.Reply) error {
	r.Verbatim(c.describe() + "\n")
	return nil
}

func clientName(c *Client, _ command.Request, r *wire.Reply) error {
	name := c.Session.Label().Name
	r.Record([]byte(name), name != "")
	return nil
}

// maxName is the maximum length of a client's or library's name, in bytes. Names are kept as long
// as the connection, and CLIENT LIST shows all of them.
const maxName = 4096

// CheckName refuses names that are not a single word.
func CheckName(name []byte) error {
	if len(name) > maxName {
		return errLongName
	}
	if bytes.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return wire.Error("ERR Client names cannot contain spaces, newlines or special characters.")
	}
	return nil
}

const errLongName = wire.Error("ERR a name may have 4096 bytes at most")

func clientSetName(c *Client, q command.Request, r *wire.Reply) error {
	if err := CheckName(q.Args[1]); err != nil {
		return err
	}
	c.Session.Relabel(func(l *session.Label) { l.Name = string(q.Args[1]) })
	r.OK()
	return nil
}

func clientSetInfo(c *Client, q command.Request, r *wire.Reply) error {
	if err := CheckName(q.Args[2]); err == errLongName {
		return err
	} else if err != nil {
		return wire.Error("ERR " + strings.ToLower(string(q.Args[1])) + " cannot contain spaces, newlines or special characters.")
	}
	value := string(q.Args[2])
	switch strings.ToUpper(string(q.Args[1])) {
	case "LIB-NAME":
		c.Session.Relabel(func(l *session.Label) { l.Library = value })
	case "LIB-VER":
		c.Session.Relabel(func(l *session.Label) { l.Version = value })
	default:
		return wire.Error("ERR Unrecognized option '" + string(q.Args[1]) + "'")
	}
	r.OK()
	return nil
}

// describe returns the connection's line in CLIENT LIST, with the fields of Redis. Commands are
// removed from the buffer before they run, so the buffer is shown as empty.
func (c *Client) describe() string {
	s := c.Session
	l := s.Label()
	queued := -1
	if l.InMulti {
		queued = l.Queued
	}
	cmd := "NULL"
	if last := s.LastCommand.Load(); last != nil {
		cmd = last.Name
	}
	unsent := c.Unsent()
	events := "r"
	if unsent > 0 {
		events = "rw"
	}
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d watch=%d "+
		"qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=%d rbs=0 rbp=0 obl=%d oll=0 omem=%d tot-mem=%d events=%s cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s",
		s.ID, c.Address(), c.localAddress(), descriptor(c.Socket), l.Name,
		int(time.Since(s.Since).Seconds()), int(time.Since(c.LastActive()).Seconds()), c.flags(&l), l.DB,
		l.Topics[pubsub.ChannelTopic], l.Topics[pubsub.PatternTopic], l.Topics[pubsub.ShardTopic], queued, l.Watched,
		l.MultiBytes, unsent, unsent, s.Account.Held(), events, cmd, c.UserName(), l.Redirection(), l.Proto, l.Library, l.Version)
}

func (c *Client) flags(l *session.Label) string {
	flags := flagsOf(l)
	if c.Session.Blocked.Load() != nil {
		flags = "b" + strings.TrimPrefix(flags, "N")
	}
	if stream.UnixPath(c.Socket) != "" {
		flags = strings.TrimPrefix(flags, "N") + "U"
	}
	if l.NoTouch {
		flags = strings.TrimPrefix(flags, "N") + "T"
	}
	return flags
}

func flagsOf(l *session.Label) string {
	switch {
	case l.Monitors:
		return "O" + l.TrackingFlags
	case l.Subscribes():
		return "P" + l.TrackingFlags
	case l.InMulti:
		return "x" + l.TrackingFlags
	}
	return cmp.Or(l.TrackingFlags, "N")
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

// visibleClients returns all connections, but only its own ones to a user who is limited to databases.
func (c *Client) visibleClients() []*Client {
	all := c.Server.Clients()
	if c.Session.User().UsesAllDatabases() {
		return all
	}
	return slices.DeleteFunc(all, func(x *Client) bool { return x.Session.Label().User != c.Session.User().Name() })
}

// clientList supports TYPE and ID.
func clientList(c *Client, q command.Request, r *wire.Reply) error {
	wanted, err := parseClientList(q.Args[1:])
	if err != nil {
		return err
	}
	conns := c.visibleClients()
	slices.SortFunc(conns, func(a, b *Client) int { return cmp.Compare(a.Session.ID, b.Session.ID) })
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
func parseClientList(args [][]byte) (wanted func(*Client) bool, err error) {
	if len(args) == 0 {
		return func(*Client) bool { return true }, nil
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
		return func(x *Client) bool { return slices.Contains(ids, x.Session.ID) }, nil
	}
	return nil, wire.ErrSyntax
}

// ofType returns which connections have a type of Redis: normal or pubsub.
func ofType(name string) (func(*Client) bool, error) {
	if !slices.Contains([]string{"normal", "master", "replica", "slave", "pubsub"}, strings.ToLower(name)) {
		return nil, wire.Error("ERR Unknown client type '" + name + "'")
	}
	return func(x *Client) bool {
		l := x.Session.Label()
		return strings.EqualFold(name, "pubsub") && l.Subscribes() || strings.EqualFold(name, "normal") && !l.Subscribes()
	}, nil
}

// clientKill takes the address of a connection, or filters. A connection must match all filters.
func clientKill(c *Client, q command.Request, r *wire.Reply) error {
	if len(q.Args) == 2 {
		for _, x := range c.visibleClients() {
			if x.Address() == string(q.Args[1]) {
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
	for _, x := range c.visibleClients() {
		if skipMe && x == c || slices.ContainsFunc(filters, func(passes func(*Client) bool) bool { return !passes(x) }) {
			continue
		}
		c.end(x)
		killed++
	}
	r.Integer(killed)
	return nil
}

func clientUnblock(c *Client, q command.Request, r *wire.Reply) error {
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
	r.Flag(slices.ContainsFunc(c.visibleClients(), func(x *Client) bool { return x.Session.ID == id && x.Session.Blocked.Load().Unblock(failing) }))
	return nil
}

// end closes a connection. It closes its own connection after the answer.
func (c *Client) end(x *Client) {
	if x == c {
		c.Session.Closing = true
	} else {
		x.Close()
	}
}

func (c *Client) parseClientKill(args [][]byte) (filters []func(*Client) bool, skipMe bool, err error) {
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
			filters = append(filters, func(x *Client) bool { return x.Session.ID == id })
		case "ADDR":
			filters = append(filters, func(x *Client) bool { return x.Address() == value })
		case "LADDR":
			filters = append(filters, func(x *Client) bool { return x.localAddress() == value })
		case "TYPE":
			passes, err := ofType(value)
			if err != nil {
				return nil, false, err
			}
			filters = append(filters, passes)
		case "USER":
			if value != session.DefaultUser && !c.Server.Users.Has(value) {
				return nil, false, wire.Error("ERR No such user '" + value + "'")
			}
			filters = append(filters, func(x *Client) bool { return x.UserName() == value })
		case "MAXAGE":
			seconds, ok := number.ParseInteger(args[1])
			switch {
			case !ok:
				return nil, false, wire.Error("ERR maxage is not an integer or out of range")
			case seconds < 1:
				return nil, false, wire.Error("ERR maxage should be greater than 0")
			}
			filters = append(filters, func(x *Client) bool { return int64(time.Since(x.Session.Since)/time.Second) >= seconds })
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

func clientReply(c *Client, q command.Request, r *wire.Reply) error {
	switch strings.ToUpper(string(q.Args[1])) {
	case "ON":
		c.Session.Mute(false)
		r.OK()
	case "OFF":
		c.Session.Mute(true)
	case "SKIP":
		c.Session.SkipReplies(2) // this answer, and the next one
	default:
		return wire.ErrSyntax
	}
	return nil
}

// clientSwitch accepts ON and OFF, and sets nothing.
func clientSwitch(_ *Client, q command.Request, r *wire.Reply) error {
	switch strings.ToUpper(string(q.Args[1])) {
	case "ON", "OFF":
		r.OK()
		return nil
	}
	return wire.ErrSyntax
}

func clientNoTouch(c *Client, q command.Request, r *wire.Reply) error {
	err := clientSwitch(c, q, r)
	if err == nil {
		c.Session.SetNoTouch(strings.EqualFold(string(q.Args[1]), "on"))
	}
	return err
}
