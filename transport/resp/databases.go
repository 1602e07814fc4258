package resp

import (
	"bytes"
	"strconv"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// A database other than 0 is the keys with its prefix. Its clients name them without it. So all other parts of the program know a
// single key space. See docs/decisions/0066-databases.md.

// database is the number of a database.
type database int

// numDatabases is how many there are. Database 0 has all keys without a prefix.
const numDatabases = 16

// errDBIndex is the error for a database that does not exist.
const errDBIndex = wire.Error("ERR DB index is out of range")

const errSwapDB = wire.Error("ERR SWAPDB is not supported: it would rename all keys. Let the clients select the other database")

func databaseCommands() []command {
	return []command{
		{name: "select", arity: 2, flags: "loading stale fast", serve: selectDB, steps: stepsSelect, summary: "Selects a database."},
		{name: "move", arity: 3, flags: "write fast", keys: oneKey, steps: stepsMoveKey, summary: "Moves a key to another database."},
		{name: "swapdb", arity: 3, flags: "write fast", serve: failWith(errSwapDB), summary: "Is not supported."},
	}
}

func parseDatabase(arg []byte) (database, error) {
	n, ok := number.ParseInteger(arg)
	switch {
	case !ok:
		return 0, wire.ErrNotInteger
	case n < 0 || n >= numDatabases:
		return 0, errDBIndex
	}
	return database(n), nil
}

const databasePrefix = "@db"

func (d database) prefix() []byte {
	if d == 0 {
		return nil
	}
	return append(strconv.AppendInt([]byte(databasePrefix), int64(d), 10), ':')
}

// key returns the key that has a name in the database.
func (d database) key(name []byte) []byte {
	if d == 0 {
		return name
	}
	return append(d.prefix(), name...)
}

// name returns the name of a key in the database. It returns false if the key belongs to another one.
func (d database) name(key []byte) (name []byte, ok bool) {
	if d != 0 {
		return bytes.CutPrefix(key, d.prefix())
	}
	other, _ := databaseOf(key)
	return key, other == 0
}

// databaseOf returns the database of a key, and its name there.
func databaseOf(key []byte) (d database, name []byte) {
	for d = 1; d < numDatabases && bytes.HasPrefix(key, []byte(databasePrefix)); d++ {
		if name, ok := bytes.CutPrefix(key, d.prefix()); ok {
			return d, name
		}
	}
	return 0, key
}

// names returns those of the keys that belong to the database.
func (d database) names(keys [][]byte) (names [][]byte) {
	for _, key := range keys {
		if name, ok := d.name(key); ok {
			names = append(names, name)
		}
	}
	return names
}

// enter puts the keys of the selected database in the place of the names that the client has sent.
func (q query) enter() {
	if q.db == 0 || q.has("pubsub") {
		return
	}
	for key := range q.keys.of(q.args) {
		*key = q.db.key(*key)
	}
	if q.counted > 0 && !q.has("no_mandatory_keys") { // those of scripts are only arguments
		in, _ := parseInvocation(q.args[q.counted-1:])
		for i, key := range in.Keys {
			in.Keys[i] = q.db.key(key)
		}
	}
}

func selectDB(c *conn, q query, r *wire.Reply) error {
	db, err := parseDatabase(q.args[0])
	if err == nil {
		c.relabel(func(l *label) { l.db = db })
		r.OK()
	}
	return err
}

// stepsSelect only answers a SELECT in a transaction or script. Those give the following commands their database: see conn.queue and
// scriptHost.Call.
func stepsSelect(_ *attempt, q query, r *wire.Reply) error {
	_, err := parseDatabase(q.args[0])
	r.OK()
	return err
}

// nextDatabase returns the database of the command that follows q.
func (q query) nextDatabase() (database, error) {
	if q.name == "select" {
		return parseDatabase(q.args[0])
	}
	return q.db, nil
}

func stepsMoveKey(t *attempt, q query, r *wire.Reply) error {
	db, err := parseDatabase(q.args[1])
	switch {
	case err != nil:
		return err
	case db == q.db:
		return errSameObject
	}
	name, _ := q.db.name(q.args[0])
	copied, err := t.copyKey(db.key(name), q.args[0], false)
	if copied {
		t.Remove(q.args[0])
	}
	r.Flag(copied)
	return err
}

// countNames returns the number of keys in the database. That of database 0 counts all databases, since it is known without a scan.
func (c *conn) countNames(db database) (n int64, err error) {
	ctx, cancel := c.limited()
	defer cancel()
	if db == 0 {
		n, _, err = c.countKeys(ctx)
		return n, err
	}
	err = c.each(ctx, db.prefix(), func(keys [][]byte) error {
		n += int64(len(keys))
		return nil
	})
	return n, err
}
