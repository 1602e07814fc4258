package command

import (
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Spec is a row in the table of commands. It is all that the Redis front knows of a command. TestEachRowIsComplete in package resp says
// what a row must state.
//
// A subcommand has a row, too. That states only the fields up to Shown, and no Flags: the others are those of its container.
type Spec struct {
	Name    string // in lower case
	Summary string // one sentence, for COMMAND DOCS
	Arity   int    // the number of arguments with the names; negative: the minimum
	Flags   Flags
	Traits  Traits
	// ACL has the categories that do not follow from the flags, such as "hash". A subcommand also has those of its container.
	ACL  string
	Keys KeyRange
	// KeyFlags say how the keys are used, in the words of Redis's key specifications. After a comma come those of all keys but the first.
	KeyFlags string
	// Tips tell a cluster client where to send the command, and how to merge the replies.
	Tips string
	// Shown is where COMMAND must differ from Flags to agree with Redis, such as "+denyoom -stale".
	Shown string

	NotIn         string   // a category that would follow from the flags
	Counted       int      // which argument is the number of keys; they follow it. 0: none
	ShardChannels KeyRange // they have slots, like keys
	Use           Use
	Sources       Sources
	Program       Program
	Subcommands   []Spec // of a container, such as CLIENT
	// Claim adds what a write with keys will store to an estimate. keys have the prefix of their database.
	Claim func(e *Estimate, q Request, keys [][]byte)
	// keyFlagsByOption returns other flags for the first key, or "" if KeyFlags hold. It may be nil.
	keyFlagsByOption func(args [][]byte) string
	optionKeys       []keySpec // of options such as BY and STORE

	// Op returns the operation for the command, or nil if one is not enough. It is tried before Run. A small operation may go to the log
	// as it is.
	Op func(q Request) (op.Op, Render, error)
	// Run executes the command in a transaction. It may run several times, and writes a new reply each time.
	Run func(t *Tx, q Request, r *wire.Reply) error
	// check looks at the arguments behind the key for opElements. It refuses what Redis refuses, or replaces arguments by others that
	// mean the same. Package collection cannot do so: old logs must keep their results. It may be nil.
	check func(args [][]byte) error
	list  *listReader // may be nil
	// Lookup says how a burst answers the command.
	Lookup Lookup
	// RenderStat renders the op.Stat of a command with LookUpStat.
	RenderStat Render
	// Event names the keyspace event of the operation. "" is the command's name.
	Event string
	// Notify takes the place of Event if the events depend on more. It is called before the operation, and its result after a success.
	Notify func(t *Tx, o op.Element) func(res op.Result, changed bool)
	// fixedEvents reports whether Event is enough for an operation, although the row has Notify. It may be nil.
	fixedEvents func(o op.Element) bool
	// Permits reports whether a user may use the channels in the arguments. It may be nil.
	Permits func(u *access.User, args [][]byte) bool
	// CheckInCluster refuses what would use another database than 0. It may be nil.
	CheckInCluster func(q Request) error

	// NewCatalog sets these.
	ID    int // its position in the catalog
	Usage *usage.Counts
	verb  []byte // the name, for LookUpElements
}

// help is the subcommand that each container has besides its own.
var help = Spec{Name: "help", Arity: 2}

// Render writes the reply to a command from the result of its operation.
type Render func(r *wire.Reply, res op.Result)

// Flags hold for a command with all its subcommands.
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

	Timed             // it needs Request.Now
	NoMulti           // it cannot be undone, so it is refused in transactions and scripts
	EndsScript        // Redis would do it in a script, so the script must not continue without it
	NotQueued         // it runs at once, even after MULTI
	RunsQueue         // it runs what was queued after MULTI
	NoAuth            // it needs no login
	ForScripts        // it needs the ability script
	Scans             // it needs the ability scan
	ReadsKeys         // it needs only the right to read, though it is not ReadOnly
	WhileSubscribed   // a subscriber may send it in RESP2
	KeepsCaching      // it is not the command that CLIENT CACHING means
	NoSlowLog         // its arguments can have a secret, or it reads that log
	Searches          // it may look at all elements of a collection, or at a whole string
	TakesCount        // its second argument is how many elements it removes
	Unbounded         // its arguments do not tell how many elements it removes
	Flushes           // it removes all keys of some databases
	Deletes           // it only removes the keys that it names
	HiddenKeys        // it may use keys that KeyArgs does not return
	MaySkipFields     // it may change a hash only by removing expired fields, and then has no event of its own
	MayBeLong         // its arguments do not tell how much work it is, so it gets the time of a long command if it needs that
	Stateless         // it neither reads nor changes the state of its connection
	LogsIn            // it may name another user
	NeedsNoUsers      // it runs even before the node has loaded its users
	PassesSubscribes  // it may run before the subscriptions in front of it are confirmed
	AnySlot           // every node takes it, whatever the slots of its shard channels are
	Watches           // the next EXEC depends on its keys
	SelectsDB         // its argument is the database of the following commands
	IgnoredInScripts  // it only replies with OK there
	ReadsNothing      // it replaces its keys without a look at them
	NoMissEvent       // an absent key causes no event "keymiss"
	CountsAllKeys     // its reply is about the keys of all groups
	StoreOption       // it may write a key that follows STORE or STOREDIST
	HasSecretSettings // its arguments are names and values, of which the slow log must hide some
	plainAnswer       // Op returns the command of this name on a collection, and RenderAnswer alone renders a success
)

// Traits are the properties in which the subcommands of a container can differ. See [Request.Is].
type Traits uint16

// The traits.
const (
	Lasting      Traits = 1 << iota // it changes settings, users or functions at once, not with a commit
	GrantsAdmin                     // a user who may run it, and has all keys, gets the ability admin
	ForTenants                      // libraries need it, so a tenant may run it although it is in the category admin
	SharesState                     // it is outside that category, but changes what all databases share
	StartsPause                     // it waits for all running commits, so it cannot be part of one
	EndsPause                       // it runs although all clients are paused
	SetsTracking                    // it turns the tracking of keys on or off
	ForAdmins                       // its user must have all rights, or rules that allow it as one of the category admin
	Barrier                         // it is a pipeline.Barrier, whatever the class of its container is
)

// Program says what the first argument of a command with the flag Script is.
type Program uint8

// The programs.
const (
	ScriptText Program = iota + 1
	ScriptSHA
	FunctionName
)

// Has reports whether a command has one of the flags.
func (cmd *Spec) Has(some Flags) bool { return cmd.Flags&some != 0 }

// HasKeys reports whether some arguments are keys.
func (cmd *Spec) HasKeys() bool { return cmd.Keys.step != 0 || cmd.Counted != 0 }

// HasShardChannels reports whether some arguments are shard channels.
func (cmd *Spec) HasShardChannels() bool { return cmd.ShardChannels.step != 0 }

// Table returns the rows of all commands on data.
func Table() []Spec {
	return slices.Concat(
		stringCommands(), bitmapCommands(), hashCommands(), listCommands(), setCommands(), sortedCommands(), geoCommands(), streamCommands(),
		keyCommands(), expiryCommands(), databaseCommands(), dumpCommands(), sortCommands(), scriptCommands(), publishCommands(),
	)
}
