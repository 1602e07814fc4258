package migrate

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/rule"
)

// cachedKeys values of cachedBytes are more than two groups of 1 MiB hold without a dictionary.
const cachedKeys, cachedBytes = 5000, 1000

func startSmallCluster(t *testing.T) *testCluster {
	c := startCluster(t)
	c.set("max-bytes", "1MiB")
	return c
}

func TestADumpFitsOnceItIsCompressed(t *testing.T) {
	t.Parallel()
	var parts []*rdb.Part
	for i, value := range cachevalue.Model(1).Values(cachedKeys, cachedBytes) {
		parts = append(parts, &rdb.Part{Type: rdb.String, Key: fmt.Append(nil, "cache:", i), Value: value})
	}
	dump := dumpOf(parts...)
	c := startSmallCluster(t)
	c.setRule(rule.Rule{Prefix: "other:", Compress: true})
	wantTexts(t, c.load(Import{}, dump), "nothing was stored", "too small")
	c.setRule(rule.Rule{Prefix: "cache:", Compress: true})
	mustSucceed(t, c.load(Import{}, dump))
	c.want(fmt.Sprint(cachedKeys), "DBSIZE")
	c.want(string(parts[cachedKeys-1].Value), "GET", parts[cachedKeys-1].Key)
}

func TestAMoveFitsOnceItIsCompressed(t *testing.T) {
	t.Parallel()
	source, c := startRedis(t), startSmallCluster(t)
	var pairs []any
	for i, value := range cachevalue.Model(1).Values(cachedKeys, cachedBytes) {
		pairs = append(pairs, fmt.Sprint("cache:", i), value)
	}
	source.do("MSET", pairs...)
	c.set("compress", "on")
	if problems := problemsOf(source, c.open()); len(problems) > 0 {
		t.Errorf("the check finds %q", problems)
	}
	wait := c.follow(Follow{From: source.whole()})
	source.do("APPEND", "cache:3399", "more")
	source.do("SET", "cache:0", cachevalue.Model(1).Value(9999, cachedBytes))
	c.finish(wait)
	c.wantEqual(source.whole(), cachedKeys)
}
