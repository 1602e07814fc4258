// Package requests checks that no request can end a node, or empty its cache. It sends every command to real processes and to Redis.
//
// # Trials
//
// A seed chooses the features of a cluster (features_test.go). A trial on that cluster has three parts, which are also its name:
//
//   - A scene says how many keys there are, and how large they are (scenes_test.go).
//   - A sample is a command with arguments (samples_test.go). Each command in the reply to COMMAND must have one.
//   - A form is a way to send it: alone, in a pipeline, in MULTI, in a script (forms_test.go), through the Go client
//     (goclient_test.go), or through HTTP (http_test.go).
//
// # Properties
//
// Each trial checks these (trial_test.go):
//
//  1. The replies, and the data afterwards, are those of Redis (replies_test.go).
//  2. No process exceeds its --memory, also when it replays its log (watchdog_test.go).
//  3. The request evicts about as much as it stores (eviction_test.go).
//  4. A small write beside it gets no error, and waits for one such request at most (bystander_test.go).
//  5. With ten times the data, its cost grows no faster than in Redis (growth_test.go).
//
// # Workflows
//
// Redis has no counterpart of the native locks, queues, outboxes, sagas, watches and loads. A workflow takes many or large items through
// their operations, with the Go client or HTTP (workflow_test.go). Its results must be what it has put in, and each of its steps has the
// properties 2 to 5. coverage_test.go fails for an operation that has neither a form nor a step.
//
// # Exceptions
//
// differences_test.go has the exceptions that the manual documents. share_test.go says which trials a seed runs. largest_test.go has
// requests at the limit of a full node's memory.
//
// See docs/internals/testing.md#every-request for the flags.
package requests
