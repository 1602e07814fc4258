// Package redis tests the Redis front in fake time: pipelines, scripts, messages, client tracking and the cluster port.
//
// redis_test.go and shared_test.go run checked workloads under faults. rounds_test.go counts the round trips of commands, and
// scale_test.go checks that these do not grow with the cluster. The comparisons with a real Redis are in integration/redis.
//
// The tests use integration/testkit/simcluster. None runs the program, so an edit of the command line leaves their cached result valid.
package redis
