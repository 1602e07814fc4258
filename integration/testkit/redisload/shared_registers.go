package redisload

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// sharedRegisters checks that commands, transactions and scripts on strings are linearizable. An object has three keys. Those of every
// other object share a slot.
type sharedRegisters struct {
	objects workload.Series[*workload.History]
}

func newSharedRegisters() *sharedRegisters {
	return &sharedRegisters{workload.Series[*workload.History]{Width: 3, Uses: 12, Create: func(n int) *workload.History {
		return &workload.History{Name: fmt.Sprintf([]string{"register%d", "{register%d}"}[n%2], n)}
	}}}
}

func (r *sharedRegisters) step(c *sharedCaller) {
	object := r.objects.Pick(c.random)
	key := func() string { return fmt.Sprint(object.Name, ":", c.random.IntN(3)) }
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
	called := object.Tick()
	replies, out := c.atomically(commands...)
	switch out {
	case workload.Done:
		object.Add(porcupine.Operation{ClientId: c.who, Input: commands, Output: redisconn.LeavesOf(replies), Call: called, Return: object.Tick()})
	case workload.Unknown:
		object.Add(porcupine.Operation{ClientId: c.who, Input: commands, Call: called, Return: math.MaxInt64})
	}
}

// check ends each history with a read.
func (r *sharedRegisters) check(t *testing.T, conn *redisconn.Conn) {
	for _, object := range r.objects.Made() {
		read := readRegisters(object)
		values := redisconn.LeavesOf(conn.MustReply(t, read...).Items)
		object.Add(porcupine.Operation{Input: [][]string{read}, Output: values, Call: object.Tick(), Return: object.Tick()})
	}
}

func readRegisters(object *workload.History) []string {
	return []string{"MGET", object.Name + ":0", object.Name + ":1", object.Name + ":2"}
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
