package migrate

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/rule"
)

func TestSourcesStayInTheirDatabases(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	cache, jobs, c := startRedis(t, "--maxmemory-policy", "allkeys-lru"), startRedis(t), startCluster(t)
	cache.do("MSET", "k", "cache", "flushed", 1)
	cache.do("FUNCTION", "LOAD", libraryNamed("dropped"))
	jobs.do("SET", "k", "jobs", "EX", 1000)
	jobs.do("FUNCTION", "LOAD", libraryNamed("kept"))
	sources := Sources{cache.into(0), {jobs.Server, map[int]int{0: 1, 3: 2}}}
	wait := c.follow(Follow{From: sources})
	c.want("1", "FCALL", "dropped", 0)
	cache.doEach("FLUSHALL", "FUNCTION FLUSH", "SET k again", "SELECT 1", "FLUSHDB")
	jobs.doEach("SELECT 3", "SET flushed 1", "FLUSHDB", "SELECT 0", "COPY k db DB 3 REPLACE", "SET moved 1", "MOVE moved 3")
	c.wantEqual(sources, 4)
	c.finish(wait)
	c.want("again", "GET", "k")
	c.want("jobs", "GET", "@db1:k")
	c.want("2", "EXISTS", "@db2:db", "@db2:moved")
	c.want("1", "FCALL", "kept", 0)
	c.wantEqual(sources, 4)
	if policy := c.open().placed.Settings.Policy(); policy != rule.NoEviction {
		t.Errorf("the policy is %v, want noeviction", policy)
	}

	c.do("MSET", "@db2:new", 1, "other", 1)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	mustSucceed(t, Back{To: sources[1], Replace: true, Report: func(Status) { interrupt() }}.Run(ctx, c.open()))
	wantTexts(t, jobs.do("INFO", "keyspace"), "db0:keys=1,", "db3:keys=3,")
}

func TestSourcesAreCheckedTogetherBeforeAnythingIsDeleted(t *testing.T) {
	t.Parallel()
	a, b, c := startRedis(t), startRedis(t), startCluster(t)
	c.do("SET", "earlier", 1)
	sources := Sources{a.into(0), b.into(1)}
	wantRefused := func(texts ...string) {
		t.Helper()
		r, err := Check(t.Context(), sources, 0, c.open())
		mustSucceed(t, err)
		wantTexts(t, r.Problems, texts...)
		wantTexts(t, c.follow(Follow{From: sources, Replace: true})(), texts...)
		c.want("1", "GET", "earlier")
	}
	b.doEach("SET k 1", "MOVE k 5")
	wantRefused(b.Address, "N=URL/5")
	b.do("FLUSHALL")

	a.do("FUNCTION", "LOAD", libraryNamed("same"))
	b.do("FUNCTION", "LOAD", libraryNamed("same")+" -- newer")
	wantRefused(`library "same" differs`, a.Address, b.Address)
	b.do("FUNCTION", "FLUSH")

	c.set("max-bytes", "2MiB") // for each of two groups
	for _, s := range []*testServer{a, b} {
		s.do("EVAL", "for i = 1, 250 do redis.call('SETRANGE', i, 10000, 'x') end", 0)
	}
	wantRefused("too small")
	c.do("DEL", "earlier")
	wantTexts(t, problemsOf(a, c.open()), "[]")
}

func TestEachSourceResumesOrIsCopiedAgainOnItsOwn(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	a, b, c := startRedis(t), startRedis(t, "--repl-backlog-size", "16kb"), startCluster(t)
	b.do("SET", "deleted", 1)
	wait := c.follow(Follow{From: Sources{a.into(1), b.into(0)}})
	a.doEach("INCR n", "WAIT 1 0", "INCR n", "SELECT 4", "INCR n")
	wantTexts(t, wait(), a.Address, "N=URL/4")
	b.doEach("CLIENT KILL TYPE replica", "DEL deleted")
	for range 30 {
		b.do("SET", "large", make([]byte, 10_000))
	}
	wantTexts(t, c.follow(Follow{From: Sources{b.into(0)}})(), "other sources", "1="+a.Address+"/0")

	sources := Sources{b.into(0), {a.Server, map[int]int{0: 1, 4: 2}}}
	c.finish(c.follow(Follow{From: sources}))
	c.want("2", "GET", "@db1:n")
	c.wantEqual(sources, 3)
	wantTexts(t, a.do("INFO", "stats"), "sync_full:1\r")
	wantTexts(t, b.do("INFO", "stats"), "sync_full:2\r")
}

func TestFinishWaitsForEverySource(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	a, b, c := startRedis(t), startRedis(t), startCluster(t)
	wait := c.follow(Follow{From: Sources{a.into(0), b.into(1)}})
	b.doEach("ACL SETUSER default -info", "INCR n")
	c.awaitProblem(b.Address + ": it does not answer INFO")
	c.do("HSET", Key{journalDB, journalName}.native(), "finish", 1)
	wantStillFollowing := func() {
		t.Helper()
		for range 5 { // each call waits for a step of the coordinator
			o, err := Describe(t.Context(), c.open())
			mustSucceed(t, err)
			wantTexts(t, o.Phase, replaying)
		}
	}
	wantStillFollowing()

	a.do("FUNCTION", "LOAD", libraryNamed("same"))
	b.do("FUNCTION", "LOAD", libraryNamed("same")+" -- newer")
	b.doEach("ACL SETUSER default +info")
	c.awaitProblem(`library "same" differs`)
	wantStillFollowing()

	a.doEach("INCR n", "FUNCTION FLUSH")
	c.finish(wait)
	c.want("2", "EXISTS", "n", "@db1:n")
	c.want("1", "FCALL", "same", 0)
}

func TestSourcesWithAndWithoutPSYNCMoveTogether(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	a, b, c := startRedis(t), startRedis(t, "--rename-command", "PSYNC", "", "--notify-keyspace-events", "AE"), startCluster(t)
	a.do("SET", "a", 1)
	b.do("SET", "flushed", 1)
	b.do("FUNCTION", "LOAD", libraryNamed("b"))
	sources := Sources{a.into(0), b.into(7)}
	wait := c.follow(Follow{From: sources})
	b.doEach("FLUSHALL", "SET b 1")
	c.await("1", "GET", "@db7:b")
	c.finish(wait)
	c.wantEqual(sources, 2)
}

func TestAbortDeletesTheCopyAndEndsFollow(t *testing.T) {
	t.Parallel()
	a, b, c := startRedis(t), startRedis(t), startCluster(t)
	a.do("SET", "k", 1)
	b.do("SET", "k", 2)
	wait := c.follow(Follow{From: Sources{a.into(0), b.into(1)}})
	wantTexts(t, Abort(t.Context(), c.open(), func(string) error { return errors.New("declined") }), "declined")
	c.want("2", "EXISTS", "k", "@db1:k")
	mustSucceed(t, Abort(t.Context(), c.open(), func(string) error { return nil }))
	a.do("SET", "k", 3)
	wantTexts(t, wait(), "this one stops")
	c.want("0", "EXISTS", "k", "@db1:k")
	c.wantNoJournals()
	wantTexts(t, Abort(t.Context(), c.open(), nil), "no migration")
}

func TestMoveOfRelease11Resumes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	source, c := startRedis(t), startCluster(t)
	r, err := source.replicate(t.Context(), "PSYNC", progress{Phase: copying}) // starts the backlog
	mustSucceed(t, err)
	r.close()
	source.doEach("SELECT 2", "INCR n")
	at, _ := parseInfo(source.do("INFO", "replication"), nil)
	const stored = `{"owner":"OLD","step":9,"source":%q,"phase":"following","history":%q,"offset":%s,"db":2,"policy":"allkeys-lfu"}`
	c.do("HSET", Key{journalDB, journalName}.native(), "progress", fmt.Sprintf(stored, source.Address, at["master_replid"], at["master_repl_offset"]))
	c.do("SET", "@db2:n", 101) // a second copy would overwrite it
	source.do("INCR", "n")
	wantTexts(t, c.follow(Follow{From: Sources{source.into(1)}})(), "other sources")
	c.finish(c.follow(Follow{From: source.whole()}))
	c.want("102", "GET", "@db2:n")
	c.wantNotes("allkeys-lfu")
}

func TestCommandsCannotLeaveTheirScope(t *testing.T) {
	s := scope{databases: map[int]int{0: 0, 3: 2}, slots: new(slotSet)}
	s.slots[slotOf([]byte("k"))] = true
	for line, want := range map[string]string{
		"MOVE k 3": "[MOVE k 2] <nil>", "COPY k db REPLACE db 3": "[COPY k db REPLACE db 2] <nil>", "BITOP OR k k": "<nil>",
		"XGROUP CREATE k g 0": "<nil>", "FLUSHDB ASYNC": "<nil>", "MOVE k 1": "N=URL/1", "COPY k k DB 1": "N=URL/1", "SWAPDB 0 3": "cannot swap",
		"EVAL x 0": "another source", "SET @db1:{k} 1": "another database", "RESTORE-ASKING other 0 x": "are moving", "TRIMSLOTS RANGES 1 0 1": "are moving",
	} {
		c := commandOf(line)
		err := s.mapCommand(&c)
		wantTexts(t, fmt.Sprintf("%s %v", c.args, err), want)
	}
}
