package redis

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

// In these commands, # stands for a number that belongs to one connection. The keys "one…" have a single element, so chance has no choice.
const (
	writesOfOwnKeys = `SET string# #; HSET hash# number # text t# # field; RPUSH list# # t# -#; SADD set# # 1#; ZADD sorted# # # 1.5 t#;
		XADD stream# #-1 number #; HSET onehash# # #; SADD oneset# #; ZADD onesorted# # #`
	readsOfOwnKeys = `GET string#; GETRANGE string# 1 4; MGET string# none#; HGET hash# number; HGET hash# text; HMGET hash# number text;
		HGETALL hash#; HKEYS hash#; HVALS hash#; HSCAN onehash# 0; HRANDFIELD onehash#; HRANDFIELD onehash# 1 WITHVALUES;
		LINDEX list# 0; LINDEX list# 1; LRANGE list# 0 -1; SMEMBERS set#; SINTER set# oneset#; SRANDMEMBER oneset#; SRANDMEMBER oneset# -2;
		ZSCORE sorted# #; ZRANGE sorted# 0 -1 WITHSCORES; ZRANDMEMBER onesorted#; SORT_RO set#; XRANGE stream# - +`
)

// TestRedisReadsOfConcurrentConnections sends each read on all its ways through a node, since each way has its own memory. It is meant
// for the build tag poison.
func TestRedisReadsOfConcurrentConnections(t *testing.T) {
	t.Parallel()
	const connections = 8
	oracle := startRedisServer(t).Socket.RemoteAddr().String()
	c := livecluster.Start(t, redisNodes)
	c.WaitCaughtUp()
	var clients sync.WaitGroup
	defer clients.Wait()
	for i := range connections {
		ours := redisconn.Dial(t, c.Nodes[i%redisNodes].RESP)
		theirs := redisconn.Dial(t, oracle)
		clients.Go(func() {
			for _, pipeline := range pipelinesOnOwnKeys(1111111 * (i + 1)) {
				got, err := repliesTo(ours, pipeline)
				want, oracleErr := repliesTo(theirs, pipeline)
				if err != nil || oracleErr != nil || !slices.Equal(got, want) {
					t.Errorf("%s: %q, %v; Redis answers %q, %v", pipeline, got, err, want, oracleErr)
					return
				}
			}
		})
	}
}

func pipelinesOnOwnKeys(number int) []string {
	ways := []string{"@", "@; @", "SET other# 1; @; @", "MULTI; @; @; EXEC", "EVAL return(redis.call(unpack(ARGV))) 0 @"}
	pipelines := []string{writesOfOwnKeys}
	for read := range strings.SplitSeq(readsOfOwnKeys, ";") {
		for _, way := range ways {
			pipelines = append(pipelines, strings.ReplaceAll(way, "@", strings.TrimSpace(read)))
		}
	}
	for i := range pipelines {
		pipelines[i] = strings.ReplaceAll(pipelines[i], "#", fmt.Sprint(number))
	}
	return pipelines
}

// repliesTo sends commands with one write. Semicolons separate them.
func repliesTo(c *redisconn.Conn, pipeline string) (replies []string, err error) {
	commands := strings.Split(pipeline, ";")
	var encoded []byte
	for _, command := range commands {
		encoded = append(encoded, redis.Command(strings.Fields(command)...)...)
	}
	if _, err := c.Socket.Write(encoded); err != nil {
		return nil, err
	}
	for range commands {
		reply, err := c.Read()
		if err != nil {
			return replies, err
		}
		replies = append(replies, reply)
	}
	return replies, nil
}
