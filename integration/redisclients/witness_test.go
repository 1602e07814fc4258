package redisclients

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

var (
	witnessMB     = flag.Int("witness-mb", 0, "TestWitnessCosts stores so many `MB` of 1,000-byte values")
	witnessRounds = flag.Int("witness-rounds", 3, "how often TestWitnessCosts overwrites them")
)

const witnessMiB = 256

// makeWitness changes the flags for the node's next start.
func (n *fleetNode) makeWitness() {
	n.dropFlag("--maxmemory")
	n.dropFlag("--memory")
	n.flags = append(n.flags, "--witness", "--memory", fmt.Sprint(witnessMiB, "MiB"))
}

// makeDataNode undoes makeWitness.
func (n *fleetNode) makeDataNode(memory string) {
	n.dropFlag("--memory")
	n.flags = append(slices.DeleteFunc(n.flags, func(flag string) bool { return flag == "--witness" }), "--memory", memory)
}

// dropFlag removes a flag and its value.
func (n *fleetNode) dropFlag(name string) {
	if i := slices.Index(n.flags, name); i >= 0 {
		n.flags = slices.Delete(n.flags, i, i+2)
	}
}

func (f *fleet) awaitWitness(n *fleetNode) {
	f.t.Helper()
	f.awaitStatus(n.id+" +witness +up", n.id+" +cold ")
}

// awaitStatus waits until cluster status matches some patterns.
func (f *fleet) awaitStatus(patterns ...string) {
	f.t.Helper()
	eventually(f.t, fmt.Sprintf("the status has %q", patterns), func() error {
		status, _ := f.output("cluster", "status") // it fails unless the cluster is healthy
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(status) {
				return fmt.Errorf("it is %s", status)
			}
		}
		return nil
	})
}

// startWithWitness starts two data nodes with so much memory, and a witness.
func startWithWitness(t *testing.T, memory string) (f *fleet, witness *fleetNode) {
	path := cluster.Program(t)
	f = newFleet(t, path, "--memory", memory)
	witness = f.newNode()
	witness.makeWitness()
	f.form(nodes)
	f.awaitWitness(witness)
	return f, witness
}

// TestLifeWithAWitness uses TLS and a password. A client of Sentinel writes while each data node is killed, and while the witness becomes a
// data node and a witness again. Then both data nodes are lost.
func TestLifeWithAWitness(t *testing.T) {
	t.Parallel()
	const memory = "1GiB"
	f, witness := startWithWitness(t, memory)
	writer := library{name: "go-redis", work: goRedisWriter, login: f.admin}.begin(t, witness.sentinel)
	jobs := []*job{writer}
	allProceed(t, jobs)
	for range 2 {
		master := f.master()
		master.process.Kill()
		allProceed(t, jobs)
		f.awaitStatus("only one copy in memory, on " + f.master().id)
		f.start(master)
		f.awaitHealth()
	}
	restartWitness := func() {
		witness.process.signal(syscall.SIGTERM).ends(0)
		f.start(witness)
		f.awaitHealth()
		allProceed(t, jobs)
	}
	witness.makeDataNode(memory)
	restartWitness()
	f.awaitStatus("^healthy: 3 nodes, ", `(?s)\n1 .*`+witness.id+" +(follower|leader)")
	witness.makeWitness()
	restartWitness()
	f.awaitWitness(witness)
	finishAll(t, jobs)

	c := open(t, f.master().connect(f.admin))
	eventually(t, "the witness has stored all writes", func() error {
		conn := c.Conn()
		defer conn.Close()
		conn.Set(t.Context(), "last", 1, 0)
		if copies, err := conn.Wait(t.Context(), 2, time.Second).Result(); copies != 2 {
			return fmt.Errorf("WAIT says %d, %v", copies, err)
		}
		return nil
	})
	for _, n := range f.nodes {
		n.process.Kill()
	}
	f.recoverFromWitness(witness, memory)
	if err := errors.Join(auditWrites(t, open(t, witness.connect(f.admin)), writer.name, int(writer.done.Load()))); err != nil {
		t.Error(err)
	}
}

// recoverFromWitness does what the command advises.
func (f *fleet) recoverFromWitness(witness *fleetNode, memory string) {
	t := f.t
	recovery := f.command([]string{"recover", "--id", witness.id, "--data", witness.id})
	recovery.Stdin = strings.NewReader(witness.id + "\n")
	startProcess(t, recovery).ends(0, "later writes are lost", "acknowledged writes are missing if", "without --witness")
	witness.makeDataNode(memory)
	f.nodes = []*fleetNode{witness}
	f.start(witness)
	eventually(t, "the former witness serves", func() error {
		witness.process.mustRun()
		return f.do(witness, "GET", "last").Err()
	})
}

// TestWitnessCosts measures a witness's memory, and the bytes that it receives. It needs Linux, and the program ss.
func TestWitnessCosts(t *testing.T) {
	if *witnessMB == 0 {
		t.Skip("needs -witness-mb")
	}
	const valueBytes, batch, mostReceived = 1000, 500, 2.1
	f, witness := startWithWitness(t, fmt.Sprint(1024+*witnessMB*3/2, "MiB"))
	c := open(t, f.master().connect(f.admin))
	keys := *witnessMB * 1e6 / valueBytes
	random := rand.NewChaCha8([32]byte{})
	values := make([]byte, batch*valueBytes)
	writeKeys := func() {
		for first := 0; first < keys; first += batch {
			_, _ = random.Read(values) // it cannot fail
			eventually(t, "a pipeline succeeds", func() error {
				_, err := c.Pipelined(t.Context(), func(p redis.Pipeliner) error {
					for i := range batch {
						p.Set(t.Context(), fmt.Sprintf("key:%08d", first+i), values[i*valueBytes:][:valueBytes], 0)
					}
					return nil
				})
				return err
			})
		}
		f.awaitHealth()
	}
	writeKeys()
	before := map[*fleetNode]int64{}
	for _, n := range f.nodes {
		before[n] = n.receivedBytes(t)
	}
	for range *witnessRounds {
		writeKeys()
	}
	if stored, err := c.DBSize(t.Context()).Result(); stored != int64(keys) {
		t.Errorf("%d keys, %v; want %d", stored, err, keys)
	}
	written := float64(max(*witnessRounds, 1) * keys * (valueBytes + len("key:00000000")))
	for _, n := range f.nodes {
		peak := n.peakMiB(t)
		received := float64(n.receivedBytes(t)-before[n]) / written
		t.Logf("%s (witness: %v): peak RSS %d MiB; %.2f bytes received per byte of overwritten keys and values", n.id, n == witness, peak, received)
		if n == witness && (peak > witnessMiB || received > mostReceived) {
			t.Errorf("want at most %d MiB, and %.1f bytes", witnessMiB, mostReceived)
		}
	}
}

func (n *fleetNode) peakMiB(t *testing.T) int64 {
	status := readFile(t, "/proc", strconv.Itoa(n.process.Pid()), "status")
	return sumOfMatches(`VmHWM:\s+(\d+) kB`, string(status)) >> 10
}

// receivedBytes counts those of the node's open connections.
func (n *fleetNode) receivedBytes(t *testing.T) int64 {
	sockets, err := exec.Command("ss", "--tcp", "--info", "--numeric", "--processes", "--oneline").Output()
	if err != nil {
		t.Fatalf("ss: %v", err)
	}
	return sumOfMatches(fmt.Sprintf(`pid=%d,.*bytes_received:(\d+)`, n.process.Pid()), string(sockets))
}

func sumOfMatches(pattern, text string) (sum int64) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		number, _ := strconv.ParseInt(match[1], 10, 64) // it has only digits
		sum += number
	}
	return sum
}
