// Package redis compares Ringraft's replies with those of a real Redis, and runs Redis clients against a cluster.
//
// oracle_test.go sends the cases of testdata/redis.txt to both servers. random_test.go does the same with random programs from the
// patterns in testdata/redis_random.txt. random_known_test.go lists the differences that these programs avoid.
//
// RINGRAFT_ORACLE names the Redis server. See docs/internals/testing.md#redis-as-the-oracle.
package redis
