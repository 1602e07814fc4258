package requests

// The Go client and HTTP have operations of their own. A sample takes part if its command has such an operation as its counterpart, so
// Redis stays the oracle. Their answers are not nested as those of Redis, so both are compared as flat lists.

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/text/document"
)

// verb is the kind of an operation.
type verb string

const (
	getVerb     verb = "get"
	statVerb    verb = "stat"
	setVerb     verb = "set"
	deleteVerb  verb = "delete"
	expireVerb  verb = "expire"
	addVerb     verb = "add"
	commandVerb verb = "command" // on a collection or a bitmap
	scanVerb    verb = "scan"
)

// operation is the counterpart of a Redis command.
type operation struct {
	verb  verb
	key   string // or the prefix of a scan
	value string
	ttl   time.Duration
	delta int64
	name  string // of a command
	args  []string
}

// operationOf returns the zero operation for a command without a counterpart.
func operationOf(c command) operation {
	if len(c) < 2 {
		return operation{}
	}
	name := strings.ToLower(c[0])
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(c[i], 10, 64) // with a wrong sample, the replies differ
		return n
	}
	switch fmt.Sprint(name, "/", len(c)-1) {
	case "get/1":
		return operation{verb: getVerb, key: c[1]}
	case "exists/1":
		return operation{verb: statVerb, key: c[1]}
	case "set/2":
		return operation{verb: setVerb, key: c[1], value: c[2]}
	case "setex/3":
		return operation{verb: setVerb, key: c[1], value: c[3], ttl: time.Duration(number(2)) * time.Second}
	case "del/1":
		return operation{verb: deleteVerb, key: c[1]}
	case "pexpire/2":
		return operation{verb: expireVerb, key: c[1], ttl: time.Duration(number(2)) * time.Millisecond}
	case "incrby/2":
		return operation{verb: addVerb, key: c[1], delta: number(2)}
	case "keys/1":
		if c[1] != "*" {
			return operation{verb: scanVerb, key: strings.TrimSuffix(c[1], "*")}
		}
	}
	if collection.Find([]byte(name)) != nil && !strings.HasSuffix(name, "scan") { // these protocols read pages instead
		return operation{verb: commandVerb, key: c[1], name: name, args: c[2:]}
	}
	return operation{}
}

// operationsOf puts the keys into the database of the trials.
func (r *rig) operationsOf(commands []command) (operations []operation) {
	for _, c := range commands {
		o := operationOf(c)
		o.key = databasePrefix(r.database()) + o.key
		operations = append(operations, o)
	}
	return operations
}

// withVerb returns a function that accepts the samples whose counterpart has one of these verbs.
func withVerb(verbs ...verb) func(sample) bool {
	return func(s sample) bool {
		o := operationOf(s.commands[0])
		hasOneKey := len(s.keys()) == 1 && s.keys()[0] == o.key || o.verb == scanVerb
		return len(s.commands) == 1 && hasOneKey && slices.Contains(verbs, o.verb)
	}
}

// readsWholeCollection accepts the samples that have the same elements as all pages of a collection.
func readsWholeCollection(s sample) bool {
	isSample := func(kind string) bool { return slices.Equal(s.commands[0], wholeRead(kind, kind)) }
	return slices.ContainsFunc([]string{"hash", "list", "set", "zset"}, isSample)
}

// callers is how many operations a client has in flight.
const callers = 32

// callEach runs the operations of each key in their order, and those of different keys at the same time.
func callEach(operations []operation, call func(operation) (redis.Reply, error)) ([]redis.Reply, error) {
	var shares [callers][]int
	callerOf := map[string]int{}
	for i, o := range operations {
		if _, known := callerOf[o.key]; !known {
			callerOf[o.key] = len(callerOf) % callers
		}
		shares[callerOf[o.key]] = append(shares[callerOf[o.key]], i)
	}
	replies := make([]redis.Reply, len(operations))
	errs := make([]error, callers)
	var running sync.WaitGroup
	for caller, share := range shares {
		running.Go(func() {
			for _, i := range share {
				if errs[caller] == nil {
					replies[i], errs[caller] = call(operations[i])
				}
			}
		})
	}
	running.Wait()
	return replies, errors.Join(errs...)
}

// reply returns what Redis says for an answer, as a flat list.
func (o operation) reply(a document.Answer) redis.Reply {
	switch {
	case o.verb == setVerb:
		return flatList()
	case o.verb == statVerb || o.verb == deleteVerb || o.verb == expireVerb:
		return flatList(a.Found)
	case !a.Found && o.verb != addVerb:
		return flatList(nil)
	}
	var parts []any
	if a.Number != nil {
		parts = append(parts, *a.Number)
	}
	if a.HasValue() {
		value, _ := a.ValueBytes() // it has one
		parts = append(parts, string(value))
	}
	if a.List != nil {
		parts = append(parts, a.List)
	}
	return flatList(parts...)
}

// flatList returns the texts, numbers, flags and nils in some values and lists, as one reply.
func flatList(parts ...any) redis.Reply {
	items := appendLeaves(nil, parts)
	return redis.Reply{Text: fmt.Sprintf("*%d\r\n", len(items)), Items: items}
}

func appendLeaves(leaves []redis.Reply, part any) []redis.Reply {
	switch part := part.(type) {
	case nil:
		return append(leaves, null)
	case bool:
		return appendLeaves(leaves, map[bool]int{true: 1}[part])
	case []any:
		for _, inner := range part {
			leaves = appendLeaves(leaves, inner)
		}
		return leaves
	case redis.Reply:
		return appendLeaves(leaves, partOf(part))
	}
	text := fmt.Sprint(part)
	if _, err := strconv.ParseInt(text[:min(len(text), 30)], 10, 64); err == nil {
		return append(leaves, redis.Reply{Text: ":" + text + "\r\n"})
	}
	return append(leaves, redis.Reply{Text: fmt.Sprintf("$%d\r\n%s\r\n", len(text), text)})
}

// partOf returns a reply of Redis as a part for flatList. An OK has no leaves.
func partOf(reply redis.Reply) any {
	switch {
	case reply.IsNil():
		return nil
	case reply.Text[0] == ':' || reply.Text[0] == '$':
		return word(reply)
	}
	parts := make([]any, len(reply.Items))
	for i, item := range reply.Items {
		parts[i] = item
	}
	return parts
}

// failure returns an error reply.
func failure(code string, cause any) redis.Reply {
	return redis.Reply{Text: fmt.Sprintf("-%s %v\r\n", code, cause)}
}

// flatPipeline asks Redis for the replies to operations that are independent.
func flatPipeline(c *conn, commands []command) ([]redis.Reply, error) {
	replies, err := c.pipeline(commands...)
	for i, reply := range replies {
		if !isError(reply) {
			replies[i] = flatList(reply)
		}
	}
	return replies, err
}

// flatTransaction asks Redis for the replies to operations that all fail if one does.
func flatTransaction(c *conn, commands []command) ([]redis.Reply, error) {
	replies, err := flatPipeline(c, commands)
	if i := slices.IndexFunc(replies, isError); i >= 0 {
		return replies[i : i+1], err
	}
	return replies, err
}

// isOnWholeRecord reports whether a native transaction can have the sample only once. See reference/limits.md, "Go and HTTP clients".
func (s sample) isOnWholeRecord() bool {
	return !slices.ContainsFunc(s.keys(), isCollection) || operationOf(s.commands[0]).verb != commandVerb && s.mayWrite()
}
