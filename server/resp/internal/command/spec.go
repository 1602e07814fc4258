package command

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Spec is a row in the table of commands. Op is tried first, then Run.
type Spec struct {
	Name    string // in lower case
	Arity   int    // number of arguments with the name; negative: the minimum
	Flags   Flags
	Keys    KeyRange
	Counted int // which argument is the number of keys; they follow it. 0: none
	Use     Use
	Summary string
	// Category is the one of ACL rules that the flags do not tell, such as hash. Most rows get that of their file.
	Category string

	// Op returns the operation for the command, or nil if one is not enough. A small one may go to the log as it is.
	Op func(q Request) (op.Op, Render, error)
	// plainAnswer says that Op returns the command of this name on a collection, and that a success is rendered by RenderAnswer alone.
	plainAnswer bool
	verb        []byte      // the name, for LookUpElements
	list        *listReader // may be nil
	// check looks at the arguments behind the key of such a command. It refuses what Redis refuses, or replaces arguments by others that
	// mean the same. Package collection cannot do so: old logs must keep their results. It may be nil.
	check func(args [][]byte) error
	// Event names the keyspace event of that operation. "" is the command's name.
	Event string
	// Notify takes the place of Event if the events depend on more. It is called before the operation, and its result after a success.
	Notify func(t *Tx, o op.Element) func(res op.Result, changed bool)
	// Run executes the command in a transaction. It may run several times, and writes a new reply each time.
	Run func(t *Tx, q Request, r *wire.Reply) error
	// Permits reports whether a user may use the channels in the arguments. It may be nil.
	Permits func(u *access.User, args [][]byte) bool
	// Lookup says how a burst answers the command. Most rows leave it to withLookups.
	Lookup Lookup
	// RenderStat renders the op.Stat of a command with LookUpStat.
	RenderStat Render

	// The server sets these.
	ID          int // position in its table
	Usage       *usage.Counts
	Subcommands []Subcommand // of a container, such as CLIENT
}

// Subcommand is the first argument of a container.
type Subcommand struct {
	Name  string
	Arity int // with both names
}

// help is the subcommand that each container has besides its own.
var help = Subcommand{Name: "help", Arity: 2}

// Render writes the reply to a command from the result of its operation.
type Render func(r *wire.Reply, res op.Result)

// Flags are the traits of a command.
type Flags uint64

// The flags. Redis knows the first ones, see shownFlags.
const (
	Write Flags = 1 << iota
	ReadOnly
	DenyOOM
	Admin
	PubSub
	NoScript
	Blocking
	Loading
	Stale
	SkipMonitor
	Fast
	MayReplicate
	Script // it runs a script, for which its keys are only arguments
	MovableKeys

	Timed           // it needs Request.Now
	NoMulti         // it cannot be undone, so it is refused in transactions and scripts
	EndsScript      // Redis would do it in a script, so the script must not continue without it
	NotQueued       // it runs at once, even after MULTI
	RunsQueue       // it runs what was queued after MULTI
	NoAuth          // it needs no login
	ForScripts      // it needs the ability script
	Scans           // it needs the ability scan
	ReadsKeys       // it needs only the right to read, though it is not ReadOnly
	WhileSubscribed // a subscriber may send it in RESP2
	KeepsCaching    // it is not the command that CLIENT CACHING means
	NoSlowLog       // its arguments can have a secret, or it reads that log
	Searches        // it may look at all elements of a collection, or at a whole string
	TakesCount      // its second argument is how many elements it removes
	Unbounded       // its arguments do not tell how many elements it removes
	Flushes         // it removes all keys of some databases
	Deletes         // it only removes the keys that it names
	HiddenKeys      // it may use keys that KeyArgs does not return
	MaySkipFields   // it may change a hash only by removing expired fields, and then has no event of its own
	MayBeLong       // its arguments do not tell how much work it is, so it gets the time of a long command if it needs that
)

// Has reports whether a command has one of the flags.
func (cmd *Spec) Has(some Flags) bool { return cmd.Flags&some != 0 }

// HasKeys reports whether some arguments are keys.
func (cmd *Spec) HasKeys() bool { return cmd.Keys.step != 0 || cmd.Counted != 0 }

// Table returns the rows of all commands on data.
func Table() []Spec {
	return withListReaders(withLookups(slices.Concat(
		of("string", stringCommands()), of("bitmap", bitmapCommands()), of("hash", hashCommands()), of("list", listCommands()),
		of("set", setCommands()), of("sortedset", sortedCommands()), of("geo", geoCommands()), of("stream", streamCommands()),
		of("keyspace", slices.Concat(keyCommands(), expiryCommands(), databaseCommands(), dumpCommands())),
		sortCommands(), scriptCommands(), publishCommands(),
	)))
}

// of gives rows a category, unless they have one.
func of(category string, rows []Spec) []Spec {
	for i := range rows {
		rows[i].Category = cmp.Or(rows[i].Category, category)
	}
	return rows
}
