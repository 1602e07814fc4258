package requests

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/integration/testkit/suite"
)

const (
	// tolerance is by how much a cost may outgrow that of Redis. A cost of a higher order does so tenfold.
	tolerance = 2
	// pooledCopies is how often a node may copy the bytes of a small request without an allocation, since it reuses short buffers.
	pooledCopies = 3
	// These are what an idle node may use while a request is measured.
	idleBytes   = 128 * kib
	idleSeconds = 0.1
)

// linearCommands have a case in costs.txt that grows with the data. Redis documents that growth, or the manual lists the exception.
var linearCommands = sync.OnceValues(func() (names []string, err error) {
	costs, err := os.ReadFile("../../server/resp/testdata/costs.txt")
	for line := range strings.Lines(string(costs)) {
		class, commands, _ := strings.Cut(line, " ")
		if class == "reads" || class == "linear" || strings.HasPrefix(class, "log!") {
			last := commands[strings.LastIndex(commands, ";")+1:]
			names = append(names, strings.ToLower(strings.Fields(last)[0]))
		}
	}
	return names, err
})

// wholeStringCommands read all of a string in Redis, but have a short reply. costs.txt counts records, so it does not show that.
const wholeStringCommands = "bitcount bitpos digest lcs pfcount pfmerge"

// combinations read all of an input in Redis, unless another input is much smaller. costs.txt has only that case for some of them.
const combinations = "zintercard zinterstore zdiffstore"

// readsAllData reports whether the sample may cost as much as its keys are large, whatever it returns.
func (s sample) readsAllData() bool {
	linear, _ := linearCommands() // TestEveryRequest has checked the error
	readsAll := func(c command) bool { return slices.Contains(linear, strings.ToLower(c[0])) }
	scriptReadsString := s.has("@scripting") && s.mentions("string")
	return slices.ContainsFunc(s.commands, readsAll) || s.uses(wholeStringCommands) || s.uses(combinations) || scriptReadsString
}

// redisWork returns the bytes that Redis handles for a request. Unlike its time, they are the same in each run.
func (tr trial) redisWork(o outcome) float64 {
	work := o.sentBytes + o.replyBytes + o.changedBytes
	if tr.sample.readsAllData() || tr.loadsWholeValues(o.shape) {
		work += o.shape.bytes() * tr.repeats(o.shape)
	}
	return float64(work)
}

// checkGrowth is property 5. The bytes that the nodes allocate stand for both their memory and their work. Only the long form also
// compares processor time.
func (tr trial) checkGrowth(small, large outcome) error {
	growth := min(max(tr.redisWork(large)/tr.redisWork(small), 1), 10)
	if small.shape.keys < large.shape.keys {
		growth = float64(large.shape.keys) / float64(small.shape.keys)
	}
	nodes := float64(len(tr.rig.nodes))
	smallBytes := max(small.used.allocated, nodes*pooledCopies*tr.redisWork(small))
	if large.used.allocated > tolerance*growth*(smallBytes+nodes*idleBytes) {
		return fmt.Errorf("from %v to %v, the nodes allocate %.1f MiB instead of %.1f, while the work of Redis grows %.1f-fold",
			small.shape, large.shape, large.used.allocated/mib, small.used.allocated/mib, growth)
	}
	growth = max(growth, large.redisCPU/max(small.redisCPU, 1e-6))
	if *suite.LongFlag && large.used.cpu > tolerance*growth*(max(0, small.used.cpu)+nodes*idleSeconds) {
		return fmt.Errorf("from %v to %v, the nodes compute for %.2f s instead of %.2f, while the work of Redis grows %.1f-fold",
			small.shape, large.shape, large.used.cpu, small.used.cpu, growth)
	}
	return nil
}
