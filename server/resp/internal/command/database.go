package command

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// A database other than 0 is the keys with its prefix. Its clients name them without it. So all other parts of the program know a
// single key space. See docs/decisions/0089-executor.md.

// DB is the number of a database.
type DB int

// errDBIndex is the error for a database that does not exist.
const errDBIndex = wire.Error("ERR DB index is out of range")

func databaseCommands() []Spec {
	return []Spec{
		{Name: "select", Arity: 2, ACL: "connection", Summary: "Switches the connection to another database.",
			Flags: Loading | Stale | Fast | SelectsDB, Run: runSelect, CheckInCluster: checkSelectInCluster},
		{Name: "move", Arity: 3, ACL: "keyspace", Summary: "Takes a key to another database.",
			Flags: Write | Fast | HiddenKeys, Keys: OneKey, KeyFlags: "RW access update", Sources: NoSources, Claim: ClaimRemoval, Run: runMoveKey,
			CheckInCluster: RefuseInCluster},
	}
}

// ParseDB reads the number of a database that the cluster has.
func (q Request) ParseDB(arg []byte) (DB, error) {
	n, ok := number.ParseInteger(arg)
	switch {
	case !ok:
		return 0, wire.ErrNotInteger
	case n < 0 || n >= int64(cmp.Or(q.Databases, database.Count)):
		return 0, errDBIndex
	}
	return DB(n), nil
}

func (d DB) Prefix() []byte { return database.Prefix(int(d)) }

// Key returns the key that has a name in the database. Database 0 has no name with the prefix of another one. Such a name gets a reserved
// key, which [Request.CheckKeys] refuses.
func (d DB) Key(name []byte) []byte {
	if d == 0 && HasDBPrefix(name) {
		return foreignKey(name)
	}
	return database.Key(int(d), name)
}

// HasDBPrefix reports whether a name is the key of something in another database than 0.
func HasDBPrefix(name []byte) bool {
	db, _ := database.Split(name)
	return db != 0
}

func foreignKey(name []byte) []byte {
	return op.AttachedKey(0, op.PieceKind, append([]byte(foreignMark), name...))
}

// foreignMark stands in front of the name in a foreignKey.
const foreignMark = "foreign:"

// checkKey refuses a key that no client may use.
func checkKey(key []byte) *op.Error {
	err := op.CheckClientKey(key)
	if err == nil {
		return nil
	}
	name, _ := bytes.CutPrefix(key, foreignKey(nil))
	if db, _ := database.Split(name); db != 0 {
		return op.Invalid("key", "has the prefix of database %d; SELECT that database, or choose another name", db)
	}
	return err
}

// Under returns the prefix of the keys whose names begin with name.
func (d DB) Under(name []byte) []byte {
	if d == 0 {
		return name
	}
	return append(d.Prefix(), name...)
}

// Name returns the name of a key in the database. It returns false if the key belongs to another one.
func (d DB) Name(key []byte) (name []byte, ok bool) {
	its, name := DBOf(key)
	return name, its == d
}

// DBOf returns the database of a key, and its name there.
func DBOf(key []byte) (DB, []byte) {
	db, name := database.Split(key)
	return DB(db), name
}

// Names returns those of the keys that belong to the database.
func (d DB) Names(keys [][]byte) (names [][]byte) {
	for _, key := range keys {
		if name, ok := d.Name(key); ok {
			names = append(names, name)
		}
	}
	return names
}

// Enter puts the keys of the selected database in the place of the names that the client has sent.
func (q Request) Enter() {
	if q.DB == 0 && !slices.ContainsFunc(q.Args, isNoPlainName) || q.Has(PubSub) {
		return
	}
	for key := range q.Keys.of(q.Args) {
		*key = q.DB.Key(*key)
	}
	if q.Counted > 0 && !q.Has(Script) { // those of scripts are only arguments
		in, _ := parseInvocation(q.Args[q.Counted-1:])
		for i, key := range in.Keys {
			in.Keys[i] = q.DB.Key(key)
		}
	}
}

// isNoPlainName reports whether an argument would differ from its key in database 0.
func isNoPlainName(arg []byte) bool { return len(arg) == 0 || HasDBPrefix(arg) }

// runSelect only answers a SELECT in a transaction or script. Those give the following commands their database, see NextDB.
func runSelect(_ *Tx, q Request, r *wire.Reply) error {
	_, err := q.ParseDB(q.Args[0])
	r.OK()
	return err
}

// NextDB returns the database of the command that follows q.
func (q Request) NextDB() (DB, error) {
	if q.Has(SelectsDB) {
		return q.ParseDB(q.Args[0])
	}
	return q.DB, nil
}

func runMoveKey(t *Tx, q Request, r *wire.Reply) error {
	db, err := q.ParseDB(q.Args[1])
	switch {
	case err != nil:
		return err
	case db == q.DB:
		return errSameObject
	}
	name, _ := q.DB.Name(q.Args[0])
	copied, err := t.copyKey(db.Key(name), q.Args[0], false)
	if copied {
		t.Remove(q.Args[0])
		t.Events().Notify(q.Args[0], genericEvents, "move_from")
		t.Events().Notify(db.Key(name), genericEvents, "move_to")
	}
	r.Flag(copied)
	return err
}

// IsFlushMode reports whether the arguments are SYNC, ASYNC or nothing.
func IsFlushMode(args [][]byte) bool {
	return len(args) == 0 || len(args) == 1 && (strings.EqualFold(string(args[0]), "sync") || strings.EqualFold(string(args[0]), "async"))
}
