package migrate

import (
	"io"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/rule"
)

func inDatabase(db int, parts ...*rdb.Part) []*rdb.Part {
	for _, p := range parts {
		p.DB = db
	}
	return parts
}

func TestAnImportIntoADatabaseLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	into := &Destination{DB: 200}
	one := dumpOf(inDatabase(3, stringParts("a", 2)...)...)
	two := dumpOf(append(stringParts("b", 1), inDatabase(3, stringParts("c", 3)...)...)...)
	wantTexts(t, c.load(Import{Into: into}, one), "nothing was stored", "config set databases")
	c.set("databases", "256")
	c.do("SET", "other", 1)
	c.do("FUNCTION", "LOAD", libraryNamed("shared"))
	c.do("SELECT", 200)
	mustSucceed(t, c.load(Import{Into: into, Head: []byte(one)}, one))

	wantTexts(t, c.load(Import{Into: into}, one), "database 200 is not empty")
	wantTexts(t, c.load(Import{Into: &Destination{200, new(4)}, Replace: true}, two), "database 4 of the input is empty")
	for want, content := range map[string]string{
		"databases 0 and 3":        two,
		"--from-db":                encode("SET a 1", "COPY a b DB 1"),
		`library "shared" differs`: dumpOf(libraryParts([]string{libraryNamed("shared") + " "})...),
	} {
		wantTexts(t, c.load(Import{Into: into, Replace: true}, content), "nothing was stored", want)
	}
	c.want("2", "DBSIZE")

	mustSucceed(t, c.load(Import{Into: &Destination{200, new(3)}, Merge: true}, two))
	c.wantNotes("left out: 1 keys of other databases than 3")
	c.want("5", "DBSIZE")
	mustSucceed(t, c.load(Import{Into: into, Replace: true}, encode("FLUSHALL", "FUNCTION FLUSH", "INCRBY n 7")))
	c.want("1", "DBSIZE")
	c.want("7", "GET", "n")
	c.do("SELECT", 0)
	c.want("1", "DBSIZE")
	c.want("1", "FCALL", "shared", 0)
	c.wantNoJournals()
}

func TestAnImportIntoADatabaseNeedsRoomBesideTheOthers(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.set("max-bytes", "4MiB")
	for _, prefix := range []string{"{tag}a", "{tag}b"} { // the second one fits in the place of the first
		mustSucceed(t, c.load(Import{Into: &Destination{DB: 1}, Replace: true}, dumpOf(stringParts(prefix, 25)...)))
	}
	wantTexts(t, c.load(Import{Into: &Destination{DB: 0}, Replace: true}, dumpOf(stringParts("{tag}b", 25)...)), "nothing was stored", "too small")
}

func TestACacheAtItsQuotaEndsNoImportBesideIt(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.setRule(rule.Rule{Evict: "lru", MaxBytes: rule.MinQuota})
	written := 0
	overfill := func(string) io.Writer {
		for range 30 {
			written++
			c.do("SET", written, make([]byte, 50_000))
		}
		return io.Discard
	}
	im := Import{Into: &Destination{DB: 1}, Stream: strings.NewReader(dumpOf(stringParts("k", 3)...)), Progress: overfill}
	counts, err := im.Run(t.Context(), c.open())
	if err != nil || counts != (Imported{Keys: 3}) {
		t.Errorf("got %+v and %v, want 3 keys and no evictions", counts, err)
	}
}

func TestAFullQuotaInTheJournalsDatabaseStopsNoImport(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.do("SELECT", journalDB)
	for i := range 40 {
		c.do("SET", i, strings.Repeat("x", rule.MinQuota/8))
	}
	mustSucceed(t, c.open().client.SetRule(t.Context(), rule.Rule{Prefix: "@db15:", Evict: "never", MaxBytes: rule.MinQuota}, true))
	mustSucceed(t, c.load(Import{Into: &Destination{DB: 5}}, dumpOf(stringParts("a", 2)...)))
	c.wantNotes("added a rule")
	c.want("40", "DBSIZE")
}
