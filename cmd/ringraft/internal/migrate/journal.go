package migrate

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/transfer"
)

// This file makes batches of commands happen exactly once. A batch is a transaction that watches and updates a hash with its number.

// The hash is an ordinary key. So it is in backups, and FLUSHALL removes it with the data that it describes.
const (
	journalDB   = database.MigrationDB
	journalName = database.MigrationName
)

// The phases of a migration.
const (
	copying   = "copying"
	replaying = "following"
	complete  = "complete" // only the deadlines are left to release
)

// progress is how far a migration has come.
type progress struct {
	Owner string `json:"owner"` // random for each process
	Step  int64  `json:"step"`

	Source  string `json:"source,omitempty"` // the address of a server, or the fingerprint of files
	Phase   string `json:"phase,omitempty"`
	History string `json:"history,omitempty"` // the source's replication id; with Scans, its run id
	Offset  int64  `json:"offset,omitempty"`  // up to which the commands are done
	DB      int    `json:"db,omitempty"`      // that is selected there
	Scans   bool   `json:"scans,omitempty"`   // it follows without PSYNC
	Busy    bool   `json:"busy,omitempty"`    // the source has had writes lately
	Fields  bool   `json:"fields,omitempty"`  // deadlines of hash fields are held
	Failed  string `json:"failed,omitempty"`  // why the data is incomplete
	Doubt   string `json:"doubt,omitempty"`   // why the source is not known to be current
	Policy  string `json:"policy,omitempty"`  // the maxmemory-policy that Finish sets

	// Only in the journal of a shard:
	Node string `json:"node,omitempty"` // the id of the node of Redis Cluster from which the copy is
	Lag  int64  `json:"lag,omitempty"`  // bytes

	// Only in the main journal of a move:
	Plan     plan   `json:"plan,omitempty"`
	Awaited  string `json:"awaited,omitempty"`  // the address of a shard that is being copied, in doubt or busy
	Conflict string `json:"conflict,omitempty"` // why the sources' functions do not fit together

	// Not stored:
	horizon int64 // the replay must end before it, so later deadlines are not held. It is in ms, or 0
	holds   bool  // this process has held a deadline
}

// divergedError means that the cluster lacks something from before the stored offset.
type divergedError struct{ error }

func (e *divergedError) Unwrap() error { return e.error }

func isDivergence(err error) bool { return errors.As(err, new(*divergedError)) }

// refusedError means that the cluster has refused a whole transaction, and changed nothing.
type refusedError struct{ error }

func (e *refusedError) Unwrap() error { return e.error }

var errTakenOver = errors.New("another migration has begun or finished in the cluster, or it was flushed; this one stops")

// journal commits batches. Only one goroutine may use it.
type journal struct {
	link
	progress // of the next commit
	cluster  *Cluster
	name     string
	scope    scope // of the commands and dumps that it stores
	stored   progress
	finish   bool // somebody asks for the end, see Finish
	alone    bool // no other process can reach the cluster, so batches need no fence
}

func (c *Cluster) journal(name string) *journal {
	return &journal{link: link{dial: c.dial}, cluster: c, name: name}
}

// watch reads the stored progress. The next EXEC fails if that has changed.
func (j *journal) watch(conn redis.Conn) (p progress, err error) {
	commands := withSelects([]command{
		newCommand(journalDB, "UNWATCH"), newCommand(journalDB, "WATCH", j.name), newCommand(journalDB, "HMGET", j.name, "progress", "finish"),
	})
	replies, err := exchange(conn, commands...)
	if err = cmp.Or(err, firstRefusal(commands, replies)); err != nil {
		return p, err
	}
	fields, err := redis.ByteSlices(replies[3], nil)
	if err != nil || fields[0] == nil {
		return p, err
	}
	j.finish = fields[1] != nil
	err = json.Unmarshal(fields[0], &p)
	return p, err
}

// load reads the stored progress.
func (j *journal) load(ctx context.Context) error {
	return j.use(ctx, func(conn redis.Conn) (err error) {
		j.stored, err = j.watch(conn)
		j.progress = j.stored
		return err
	})
}

// loadUnfinished is load for a journal that must exist.
func (j *journal) loadUnfinished(ctx context.Context) error {
	err := j.load(ctx)
	if err == nil && j.Phase == "" {
		return errNoMigration
	}
	return err
}

// advancesWithin reports whether another process commits within a time.
func (j *journal) advancesWithin(ctx context.Context, limit time.Duration) (bool, error) {
	step := j.Step
	for begun := time.Now(); j.Step == step && time.Since(begun) < limit; {
		tasks.Pause(ctx, beat/5)
		if err := j.load(ctx); err != nil {
			return false, err
		}
	}
	return j.Step != step, nil
}

// claimAttempts outlasts a busy follower, which commits without a pause until it sees the new owner of the main journal.
const claimAttempts = 100

// claim lets decide change the stored progress, and takes it over. Batches of the process before cannot commit any more.
func (j *journal) claim(ctx context.Context, decide func() error) (err error) {
	for range claimAttempts {
		if err := j.load(ctx); err != nil {
			return err
		}
		if err := decide(); err != nil {
			return err
		}
		j.cluster.exemptJournals(ctx)
		j.Owner = rand.Text()
		err = j.commit(ctx, newCommand(journalDB, "HDEL", j.name, "finish"))
		j.finish = false
		if err != errTakenOver {
			break
		}
		tasks.Pause(ctx, beat/10)
	}
	return err
}

// exemptJournals gives the journals a rule of their own if they would count for a tenant's quota. That could refuse or evict them. The rule
// stays, since other imports may be running.
func (c *Cluster) exemptJournals(ctx context.Context) {
	prefix := Key{journalDB, journalName}.native()
	i := rulematch.Find([]byte(prefix), c.placed.Rules)
	if i == rulematch.None || c.placed.Rules[i].MaxBytes == 0 {
		return
	}
	c.exempting.Do(func() {
		err := retry(ctx, func() error { return c.client.SetRule(ctx, rule.Rule{Prefix: prefix, Evict: "never"}, true) })
		if err != nil {
			c.note(fmt.Sprintf("the progress needs room in the quota of database %d, since it cannot get a rule of its own: %v", journalDB, err))
			return
		}
		c.note(fmt.Sprintf("added a rule for %s, so that the progress counts for no quota. The rule stays for later imports, and "+
			"ringraft rule list shows it", database.Quote(prefix)))
	})
}

// commit runs commands, and stores the progress with them.
func (j *journal) commit(ctx context.Context, commands ...command) error {
	j.Step++
	text, _ := json.Marshal(j.progress) // strings and numbers
	queued := withSelects(append(slices.Clip(commands), newCommand(journalDB, "HSET", j.name, "progress", text)))
	return j.use(ctx, func(conn redis.Conn) error {
		switch stored, err := j.watch(conn); {
		case err != nil:
			return err
		case stored.Owner == j.Owner && stored.Step == j.Step: // only the reply was lost
			j.stored = j.progress
			return nil
		case stored.Owner != j.stored.Owner || stored.Step != j.stored.Step:
			return errTakenOver
		}
		return j.exec(conn, queued)
	})
}

// commitDivisible is commit for commands that may exceed the limits of a transaction together. It halves a refused batch until it is
// accepted, or one command is to blame.
func (j *journal) commitDivisible(ctx context.Context, commands []command) error {
	err := j.commit(ctx, commands...)
	if len(commands) < 2 || !errors.As(err, new(*refusedError)) {
		return err
	}
	cut := middleOf(commands)
	offset, db := j.Offset, j.DB
	j.Offset = commands[cut-1].end
	j.DB = j.scope.sourceDB(commands[cut-1].db)
	if err := j.commitDivisible(ctx, commands[:cut]); err != nil {
		return err
	}
	j.Offset, j.DB = offset, db
	return j.commitDivisible(ctx, commands[cut:])
}

// middleOf returns where to divide two or more commands. It cuts a transaction of the source only if that has all of them.
func middleOf(commands []command) int {
	middle := len(commands) / 2
	for distance := range middle + 1 {
		for _, cut := range []int{middle - distance, middle + distance} {
			if 0 < cut && cut < len(commands) && !commands[cut].continues {
				return cut
			}
		}
	}
	return middle
}

func (j *journal) exec(conn redis.Conn, queued []command) error {
	all := slices.Concat([]command{newCommand(0, "MULTI")}, queued, []command{newCommand(0, "EXEC")})
	replies, err := exchange(conn, all...)
	if err != nil {
		return err
	}
	if err := firstRefusal(all, replies[:len(all)-1]); err != nil {
		return &refusedError{fmt.Errorf("the cluster refuses %w; docs/redis.md lists its commands and limits", err)}
	}
	switch result := replies[len(all)-1].(type) {
	case []any:
		j.stored = j.progress
		if err := firstRefusal(queued, result); err != nil {
			return &divergedError{fmt.Errorf("the cluster could not do %w", err)}
		}
		return nil
	case redis.Error:
		if strings.HasPrefix(string(result), "OOM") {
			return &refusedError{fmt.Errorf("%w: it has no room for %v; %s", transfer.ErrTooSmall, queued[1], transfer.RoomAdvice(j.cluster.placed))}
		}
		return &refusedError{fmt.Errorf("the cluster refuses %v: %w", queued[1], result)}
	}
	return op.Unavailable("the progress was changed meanwhile")
}

// noteFailure keeps a later process from resuming on incomplete data. It returns err.
func (j *journal) noteFailure(ctx context.Context, err error) error {
	j.progress = j.stored
	if isDivergence(err) && j.Phase != copying {
		j.Failed = err.Error()
		return errors.Join(err, j.commit(ctx))
	}
	return err
}

// failure returns why the migration cannot resume, or nil.
func (p progress) failure() error {
	if p.Failed == "" {
		return nil
	}
	return fmt.Errorf("the cluster's copy is incomplete, so begin again with --replace. The cause: %s", p.Failed)
}

// allDatabases is for clear.
const allDatabases = -1

// clear deletes the scope's keys in a database.
func (j *journal) clear(ctx context.Context, db int) error {
	return j.cluster.scan(ctx, func(page []client.Entry) error {
		names := map[int][]any{} // by database
		for _, e := range page {
			key := keyOf(e.Key)
			if j.scope.ownsIn(db, key) {
				names[key.DB] = append(names[key.DB], key.Name)
			}
		}
		var deletes []command
		for its, keys := range names {
			deletes = append(deletes, newCommand(its, append([]any{"DEL"}, keys...)...))
		}
		if len(deletes) == 0 {
			return nil
		}
		if db != allDatabases || j.Phase == replaying {
			return j.commit(ctx, deletes...)
		}
		_, err := j.doAll(ctx, deletes...) // a full group has no room for a transaction
		return err
	})
}

// reset deletes the scope's keys and functions.
func (j *journal) reset(ctx context.Context) error {
	if err := j.clear(ctx, allDatabases); err != nil || !j.scope.isWhole() {
		return err
	}
	_, err := j.do(ctx, 0, "FUNCTION", "FLUSH")
	return err
}

// replace deletes the scope's keys and functions, and any earlier migration.
func (j *journal) replace(ctx context.Context, doomed deletion) error {
	if !doomed.isEmpty() {
		j.cluster.addRestorePoint(ctx)
	}
	j.cluster.announce(doomed)
	if err := j.remove(ctx); err != nil {
		return err
	}
	return j.reset(ctx)
}

// remove deletes the journal, with those of its shards and of loaders that were interrupted.
func (j *journal) remove(ctx context.Context) error {
	stored, err := j.cluster.readProgress(ctx, j.name)
	if err != nil {
		return err
	}
	_, err = j.doAll(ctx, j.cluster.deleteJournals(append(stored.Plan.journals(), j.name)...))
	return err
}
