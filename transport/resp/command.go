package resp

import (
	"iter"
	"strings"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/usage"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// command is a line in the table of commands. It has functions that execute the command. The first
// that is set is used: plan, serve, steps. Inside a transaction, the order is plan, steps, serve.
type command struct {
	name    string // in lower case
	arity   int    // number of arguments with the name; negative: the minimum
	flags   string
	keys    keyRange
	counted int    // which argument is the number of keys; they follow it. 0: none
	timed   bool   // it needs the time
	lookup  []byte // its name, if [lookups] can answer it as they do GET
	summary string
	usage   *usage.Counts

	subcommands []subcommand // of a container, such as CLIENT. Unless serve is set, it calls them

	// plan returns the operation for the command, or nil if it needs several.
	plan func(q query) (op.Op, render, error)
	// steps executes a command that needs several operations, as one transaction. It may run
	// several times, and writes a new answer each time.
	steps func(t *attempt, q query, r *wire.Reply) error
	// serve executes a command that cannot be part of another operation. It waits for the result.
	serve handler
}

type handler func(c *conn, q query, r *wire.Reply) error

// failWith serves a command that always fails.
func failWith(why wire.Error) handler { return func(*conn, query, *wire.Reply) error { return why } }

// keyRange says which arguments are keys: from first to last, every step-th one. A negative last
// counts from the end. The zero value means no keys.
type keyRange struct{ first, last, step int }

var (
	oneKey  = keyRange{1, 1, 1}
	twoKeys = keyRange{1, 2, 1}
	allKeys = keyRange{1, -1, 1}
	pairs   = keyRange{1, -1, 2}
)

// of ranges over the keys in the arguments of a command. args is without the command's name.
func (k keyRange) of(args [][]byte) iter.Seq[*[]byte] {
	return func(yield func(key *[]byte) bool) {
		k, args := k, args
		if k.step == behindStreams {
			q, _ := parseStreams("", args) // if the options are wrong, there are no keys
			k, args = allKeys, q.keys
		}
		last := min(k.last, len(args))
		if k.last < 0 {
			last = k.last + 1 + len(args)
		}
		for i := k.first; k.step > 0 && i <= last; i += k.step {
			if !yield(&args[i-1]) {
				return
			}
		}
	}
}

// query is a command from a client.
type query struct {
	*command
	args [][]byte // without the name
	db   database // in which its keys are
	now  int64    // ms since the Unix epoch, of this node; for commands that are timed

	maxValue int64 // the setting max-value-bytes

	begun time.Duration // when it was read, as time since the server's start
}

// key returns the key of a command with one key.
func (q query) key() []byte {
	if q.keys.first > 1 || q.keys.step == behindStreams {
		for key := range q.keys.of(q.args) {
			return *key
		}
	}
	return q.args[0]
}

// keyArgs returns the keys in the arguments.
func (q query) keyArgs() (list [][]byte) {
	for key := range q.keys.of(q.args) {
		list = append(list, *key)
	}
	if q.counted == 0 {
		return list
	}
	in, _ := parseInvocation(q.args[q.counted-1:]) // if the number is wrong, there are no keys
	return append(list, in.Keys...)
}

// checkKeys refuses keys that clients may not use, or not this user. All commands go through here, also those of scripts.
func (q query) checkKeys(u *access.User) *op.Error {
	for key := range q.keys.of(q.args) {
		if err := op.CheckClientKey(*key); err != nil {
			return err
		}
	}
	if q.counted > 0 && !q.has("no_mandatory_keys") { // not for scripts, whose commands are checked
		for _, key := range q.keyArgs() {
			if err := op.CheckClientKey(key); err != nil {
				return err
			}
		}
	}
	if u.MayAll() {
		return nil
	}
	if q.has("pubsub") {
		return q.checkChannels(u)
	}
	if _, refused := q.refusedKey(u); refused {
		return &op.Error{Kind: op.KindForbidden, Message: "this user has no permissions to access one of the keys used as arguments"}
	}
	return nil
}

// refusedKey returns the first key that the user may not use with this command.
func (q query) refusedKey(u *access.User) (key []byte, refused bool) {
	writes := !q.has("readonly") && q.name != "watch"
	for _, key := range q.keyArgs() {
		if writes && !u.Writes(key) || (!writes || q.plan == nil) && !u.Reads(key) {
			return key, true
		}
	}
	return nil, false
}

// fits reports whether a command with this arity can have n arguments.
func fits(arity, n int) bool { return n == arity || arity < 0 && n >= -arity }

// has reports whether a command has a flag. No flag is a part of another one.
func (cmd *command) has(flag string) bool { return strings.Contains(cmd.flags, flag) }

// instant reports whether a command with serve can be answered without asking the cluster.
func (cmd *command) instant() bool { return cmd.has("fast") && !cmd.has("readonly") }
