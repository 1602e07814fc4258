package integration

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/ringraft/ringraft/internal/testkit/redis"
)

// sharedRegisters checks that commands, transactions and scripts on strings are linearizable. An object has three keys. Those of every
// other object share a slot.
type sharedRegisters struct{ objects series[*history] }

func newSharedRegisters() *sharedRegisters {
	return &sharedRegisters{series[*history]{width: 3, uses: 12, create: func(n int) *history {
		return &history{name: fmt.Sprintf([]string{"register%d", "{register%d}"}[n%2], n)}
	}}}
}

func (r *sharedRegisters) step(c *sharedCaller) {
	object := r.objects.pick(c.random)
	key := func() string { return fmt.Sprint(object.name, ":", c.random.IntN(3)) }
	var commands [][]string
	for range max(1, c.random.IntN(4)) {
		choices := [][]string{
			{"GET", key()},
			readRegisters(object),
			{"SET", key(), c.newID()},
			{"GETSET", key(), c.newID()},
			{"MSET", key(), c.newID(), key(), c.newID()},
		}
		commands = append(commands, choices[c.random.IntN(len(choices))])
	}
	called := object.tick()
	replies, out := c.atomically(commands...)
	switch out {
	case done:
		object.add(porcupine.Operation{ClientId: c.who, Input: commands, Output: leavesOf(replies), Call: called, Return: object.tick()})
	case unknown:
		object.add(porcupine.Operation{ClientId: c.who, Input: commands, Call: called, Return: math.MaxInt64})
	}
}

// check ends each history with a read.
func (r *sharedRegisters) check(t *testing.T, conn *redisConn) {
	for _, object := range r.objects.made() {
		read := readRegisters(object)
		values := leavesOf(conn.mustReply(t, read...).Items)
		object.add(porcupine.Operation{Input: [][]string{read}, Output: values, Call: object.tick(), Return: object.tick()})
	}
}

func readRegisters(object *history) []string {
	return []string{"MGET", object.name + ":0", object.name + ":1", object.name + ":2"}
}

// leavesOf flattens replies. It returns the content of bulk strings, "" for nil, and other replies as they came.
func leavesOf(replies []redis.Reply) (leaves []string) {
	for _, reply := range replies {
		switch reply.Text[0] {
		case '*':
			leaves = append(leaves, leavesOf(reply.Items)...)
		case '$':
			leaves = append(leaves, reply.Content())
		default:
			leaves = append(leaves, reply.Text)
		}
	}
	return leaves
}

// registerModel has commands as its input, and the leaves of their replies as its output: nil if the outcome is unknown.
var registerModel = porcupine.Model{
	Init:  func() any { return registerValues{} },
	Equal: func(a, b any) bool { return maps.Equal(a.(registerValues), b.(registerValues)) },
	Step: func(state, input, output any) (bool, any) {
		values := maps.Clone(state.(registerValues))
		var want []string
		for _, command := range input.([][]string) {
			want = append(want, values.apply(command[0], command[1:])...)
		}
		return output == nil || slices.Equal(output.([]string), want), values
	},
}

type registerValues map[string]string

func (v registerValues) apply(name string, args []string) (leaves []string) {
	switch name {
	case "GET", "MGET":
		for _, key := range args {
			leaves = append(leaves, v[key])
		}
		return leaves
	case "GETSET":
		leaves = []string{v[args[0]]}
	default:
		leaves = []string{"+OK\r\n"}
	}
	for pair := range slices.Chunk(args, 2) {
		v[pair[0]] = pair[1]
	}
	return leaves
}
