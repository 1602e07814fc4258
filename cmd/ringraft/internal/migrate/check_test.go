package migrate

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/rule"
)

func problemsOf(source *testServer, target *Cluster) []string {
	source.t.Helper()
	r, err := Check(source.t.Context(), source.whole(), 0, target)
	mustSucceed(source.t, err)
	return r.Problems
}

func TestCheckFindsWhatWouldStopFollow(t *testing.T) {
	t.Parallel()
	source := startRedis(t)
	source.do("EVAL", "for i = 1, 15000 do redis.call('SET', i, i) end", 0)
	source.do("FUNCTION", "LOAD", libraryNamed("small"))
	wantTexts(t, problemsOf(source, nil), "[]")

	source.do("FUNCTION", "LOAD", libraryNamed("large")+strings.Repeat(" ", 2<<20))
	source.do("SET", strings.Repeat("k", op.MaxLongKey+1), 1)
	source.do("EVAL", "redis.call('SADD', 'wide', string.rep('x', ARGV[1]))", 0, op.MaxLongElement+1)
	source.do("ACL", "SETUSER", "default", "-replconf")
	wantTexts(t, problemsOf(source, nil), `name=large" does not load`, "its name has", `"wide" in database 0: it has a value`, "REPLCONF")

	source.do("FLUSHALL")
	source.do("ACL", "SETUSER", "default", "-psync", "resetchannels")
	wantTexts(t, problemsOf(source, nil), "neither PSYNC nor notifications")
}

func TestCheckAppliesTheLimitsOfACluster(t *testing.T) {
	t.Parallel()
	source, c := startRedis(t), startCluster(t)
	source.do("FLUSHALL")
	source.do("SET", "page", strings.Repeat("x", 3<<20))
	wantTexts(t, problemsOf(source, c.open()), "[]")

	c.set("max-bytes", "2MiB")
	c.set("max-value-bytes", "1MiB")
	c.setRule(rule.Rule{Prefix: "job:", NoFlush: true})
	c.do("SET", "earlier", 1)
	wantTexts(t, problemsOf(source, c.open()), "too small", "max-value-bytes", `"earlier"`, "flushed 1 times")
}

func TestCheckCountsStringsThatItDoesNotRead(t *testing.T) {
	t.Parallel()
	source, c := startRedis(t), startCluster(t)
	source.do("EVAL", "redis.call('SET', 'long', string.rep('x', ARGV[1]))", 0, largeKey)
	c.set("max-bytes", "2MiB")
	wantTexts(t, problemsOf(source, c.open()), "too small")
}

func TestPagesHaveEachElementOnce(t *testing.T) {
	t.Parallel()
	source := startRedis(t)
	k, err := source.open(t.Context())
	mustSucceed(t, err)
	defer k.close()
	for _, kind := range []rdb.Type{rdb.List, rdb.Set, rdb.Sorted, rdb.Hash, rdb.Stream} {
		want := randomPart(kind, 2*pageElements+1, 10, false)
		source.do("RESTORE", kind, 0, rdb.Plain.Payload(want))
		var got rdb.Part
		mustSucceed(t, k.pagedValue(t.Context(), Key{Name: string(kind)}, kind)(got.Join))
		if got.Len() != want.Len() || got.Size() != want.Size() {
			t.Errorf("%s: %d elements of %d bytes, want %d of %d", kind, got.Len(), got.Size(), want.Len(), want.Size())
		}
	}
}

func TestCheckNamesKeysThatAreTooLargeForACommandInUse(t *testing.T) {
	s := &sample{Report: new(Report), limits: operandLimits()}
	s.statistics = info{"cmdstat_zunionstore": "calls=1"}
	s.checkOperand(Key{Name: "fits"}, rdb.Sorted, op.MaxTxnBytes, 1<<20)
	s.checkOperand(Key{Name: "list"}, rdb.List, op.MaxTxnBytes+1, 10)
	wantTexts(t, s.Problems, "[]")
	s.checkOperand(Key{Name: "heavy"}, rdb.Set, op.MaxTxnBytes+1, 10)
	s.checkOperand(Key{Name: "long"}, rdb.Sorted, 10<<20, 1<<20+1)
	wantTexts(t, s.Problems, "ZUNIONSTORE", `"heavy"`, `"long"`)
}
