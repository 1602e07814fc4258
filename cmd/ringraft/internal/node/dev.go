package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"
	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/certs"
)

const (
	devArchiveBytes  = "1GiB"
	devWitnessMemory = "256MiB"
)

func devCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "dev",
		Usage: "run a cluster on this machine, to try things out",
		Description: `Each node is a separate process. Its process id is printed. Kill it with kill -9,
and it restarts after a few seconds.

Ctrl-C stops all nodes. Their data and logs stay in --data.
Redis clients find the nodes on ports 6379, 6380 and so on.
The first example is an LRU cache with Sentinels, and with the archive that undo needs.
Without --cache, no key is evicted.

Examples:
  ringraft dev --cache --sentinel-port 26379 --with-archive
  ringraft dev
  ringraft dev --nodes 5 --base-port 9000 --data ./five
  ringraft dev --resp-cluster-port 7000 --resp-cluster-range 16
  ringraft dev --witness --sentinel-port 26379
  ringraft dev --secure`,
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "nodes", Usage: "`NUMBER` of nodes, 1 to 9", Value: 3},
			&cli.IntFlag{Name: "groups", Usage: "`NUMBER` of groups of a new cluster, 1 to 1024", Value: 4, DefaultText: "1 if all nodes hold all data, otherwise 4"},
			&cli.IntFlag{Name: "replicas", Usage: "`NUMBER` of replicas of each group of a new cluster: 1, 3, 5 or 7, at most one per node", Value: 3},
			memoryCopiesFlag(),
			&cli.BoolFlag{Name: "witness", Usage: "make the last node a witness, which holds no keys in memory"},
			compressFlag(),
			cacheFlag(),
			leaderPlacementFlag(),
			slotsFlag(),
			&cli.BoolFlag{Name: "secure", Usage: "use TLS everywhere, with certificates in --data"},
			&cli.BoolFlag{Name: "with-archive", Usage: "keep an archive of about " + devArchiveBytes + " at most in --data, for history and undo"},
			logKindFlag(),
			&cli.StringFlag{Name: "data", Usage: "`DIR` for the data and logs of the nodes", Value: "./.ringraft"},
			&cli.IntFlag{Name: "base-port", Usage: "`PORT`: node i listens for clients on PORT+i, for other nodes on PORT+10+i, for HTTP on PORT+30+i, for health checks and metrics on PORT+40+i", Value: 7400},
			&cli.IntFlag{Name: "resp-port", Usage: "`PORT`: node i listens for Redis clients on PORT+i-1; 0 means none", DefaultText: "6379, or --base-port + 21"},
			&cli.IntFlag{Name: "resp-cluster-port", Usage: "`PORT`: node i listens for Redis Cluster clients on PORT+i-1", DefaultText: "none"},
			&cli.IntFlag{Name: "resp-cluster-range", Usage: "`NUMBER` of such ports for each node. With one for each group, clients also find the replicas", Value: 1},
			&cli.IntFlag{Name: "sentinel-port", Usage: "`PORT`: node i answers as a Redis Sentinel on PORT+i-1, and the nodes are in standalone mode", DefaultText: "none"},
		},
		Action: con.Action(0, 0, dev),
	}
}

// devCluster is a cluster of child processes.
type devCluster struct {
	typed   string       // how the program was called
	data    string       // directory
	certs   string       // directory of a user's certificates; "": there is no TLS
	lock    *flock.Flock // held on data while the cluster runs
	nodes   []*devNode
	isCache bool
	mu      sync.Mutex
	out     io.Writer // guarded by mu
}

// say prints a line. It may be called by any goroutine.
func (d *devCluster) say(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	fmt.Fprintf(d.out, format+"\n", args...)
}

func dev(ctx context.Context, cmd *console.Invocation, _ []string) error {
	cluster, err := newDevCluster(cmd)
	if err != nil {
		return err
	}
	if err := cluster.lockData(); err != nil {
		return err
	}
	defer cluster.lock.Close()
	if err := cluster.checkPorts(); err != nil {
		return err
	}
	return cluster.run(ctx)
}

// checkDevCopies refuses what the nodes would refuse, because they would be restarted for ever.
func checkDevCopies(f *console.Flags, nodes int) {
	replicas := f.CLI.Int("replicas")
	if f.CLI.IsSet("memory-copies") {
		f.Int("memory-copies", replicas/2+1, replicas)
	}
	if f.CLI.Bool("witness") && min(nodes, replicas) < 3 {
		f.Reject(console.Usagef("--witness needs at least 3 --nodes and 3 --replicas, because two copies must be in memory"))
	}
}

func loopbackAt(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// respPort returns the port of the first node for Redis clients, 0 for none.
func respPort(f *console.Flags) int {
	switch {
	case f.CLI.IsSet("resp-port"):
		return f.Int("resp-port", 0, 65535-8)
	case f.CLI.IsSet("base-port"):
		return f.CLI.Int("base-port") + 21
	}
	return 6379
}

// openToRedis lets the nodes listen for Redis clients, from the port first on; 0 is none. If a default
// port is taken, it prints that, and no node listens.
func (d *devCluster) openToRedis(first int, asked bool) error {
	if first == 0 {
		return nil
	}
	for i, n := range d.nodes {
		address := loopbackAt(first + i)
		switch err := free(address); {
		case err != nil && asked:
			return fmt.Errorf("node %s cannot listen on %s; choose another --resp-port: %w", n.id, address, err)
		case err != nil:
			d.say("no node listens for Redis clients, because %s is taken; choose another port with --resp-port", address)
			return nil
		}
	}
	for i, n := range d.nodes {
		n.resp = loopbackAt(first + i)
		n.args = append(n.args, "--resp", n.resp)
	}
	return nil
}

// openSentinels lets the nodes answer as Sentinels, from the port first on; 0 is none. If they cannot, it prints why: make run must also
// work on a machine where Redis runs.
func (d *devCluster) openSentinels(first int) {
	if first == 0 {
		return
	}
	for i, n := range d.nodes {
		switch address := loopbackAt(first + i); {
		case n.resp == "":
			d.say("no node is a Sentinel, because none listens for Redis clients")
			return
		case free(address) != nil:
			d.say("no node is a Sentinel, because %s is taken; choose another port with --sentinel-port", address)
			return
		}
	}
	for i, n := range d.nodes {
		n.sentinel = loopbackAt(first + i)
		n.args = append(n.args, "--sentinel", n.sentinel)
	}
}

// openClusterPorts gives each node a range of ports for Redis Cluster clients, from the port first on; 0 is none.
func (d *devCluster) openClusterPorts(first, perNode int) error {
	switch {
	case first == 0 && perNode > 1:
		return console.Usagef("--resp-cluster-range needs --resp-cluster-port")
	case first == 0:
		return nil
	}
	for _, n := range d.nodes {
		last := first + perNode - 1
		for port := first; port <= last; port++ {
			if err := free(loopbackAt(port)); err != nil {
				return fmt.Errorf("node %s cannot listen on %s; choose another --resp-cluster-port: %w", n.id, loopbackAt(port), err)
			}
		}
		n.respCluster = loopbackAt(first)
		if last > first {
			n.respCluster += fmt.Sprint("-", last)
		}
		n.args = append(n.args, "--resp-cluster", n.respCluster)
		first = last + 1
	}
	return nil
}

// free returns nil if nobody listens on addr.
func free(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return l.Close()
}

// checkDevData refuses a directory with a cluster of another size, because dev neither adds nor removes nodes.
func checkDevData(dir string, nodes int) error {
	if dir == "" {
		return console.Usagef("--data is empty; it names the directory of the nodes' data and logs")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("--data: %w", err)
	}
	held := 0
	for i := 1; i <= 9; i++ {
		if _, err := os.Stat(filepath.Join(dir, "n"+strconv.Itoa(i))); err == nil {
			held++
		}
	}
	if held != 0 && held != nodes {
		return console.Usagef("--data %s holds a cluster of %d nodes: use --nodes %d, or choose another directory", dir, held, held)
	}
	return nil
}

// lockData keeps a second cluster out of the directory.
func (d *devCluster) lockData() error {
	switch held, err := d.lock.TryLock(); {
	case err != nil:
		return fmt.Errorf("--data: %w", err)
	case !held:
		return fmt.Errorf("a cluster is already running in --data %s: stop it, or choose another directory", d.data)
	}
	return nil
}

// checkPorts finds out whether a port is taken before any node starts.
func (d *devCluster) checkPorts() error {
	for _, n := range d.nodes {
		for _, addr := range []string{n.native, n.peer, n.http, n.admin} {
			if err := free(addr); err != nil {
				return fmt.Errorf("node %s cannot listen on %s; choose other ports with --base-port: %w", n.id, addr, err)
			}
		}
	}
	return nil
}

// run starts the nodes, keeps them running until ctx ends, and stops them.
func (d *devCluster) run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, n := range d.nodes {
		if err := n.start(ctx); err != nil {
			stop()
			return err
		}
		d.say("%s  pid %-7d clients %s  peers %s  %shttp %s  admin %s  log %s%s", n.id, n.pid.Load(), n.native, n.peer, n.redisColumn(), n.http, n.admin, n.log, n.roleColumn())
		wg.Go(func() { n.keep(ctx) })
	}
	if d.awaitReady(ctx) {
		d.say("%s", d.tour())
	}
	<-ctx.Done()
	d.say("stopping")
	return nil
}

// awaitReady returns true once every group takes writes, or false if ctx ends first. If this takes
// long, it prints the reason.
func (d *devCluster) awaitReady(ctx context.Context) bool {
	late := time.Now().Add(readyLate)
	for ctx.Err() == nil {
		err := ready(ctx, d.endpoints(), d.certs)
		if err == nil {
			return true
		}
		if !late.IsZero() && time.Now().After(late) {
			d.say("not ready yet: %v", err)
			late = time.Time{}
		}
		tasks.Pause(ctx, readyPoll)
	}
	return false
}

func (d *devCluster) endpoints() []string {
	var list []string
	for _, n := range d.nodes {
		list = append(list, n.native)
	}
	return list
}

// tour says what to type next.
func (d *devCluster) tour() string {
	program, curl, setup := d.typed, "curl http://", ""
	if list := strings.Join(d.endpoints(), ","); list != console.DefaultEndpoints {
		program += " --endpoints " + list
	}
	if d.certs != "" {
		setup = "  export RINGRAFT_CERTS=" + d.certs + "\n"
		curl = "curl --cacert " + filepath.Join(d.certs, "ca.crt") + " https://"
	}
	return fmt.Sprintf(`ready. In another terminal:

%[7]s  %[1]s set greeting hello
  %[1]s get greeting
  %[6]s%[5]s/greeting
  kill -9 %[2]d                      # node %[3]s; it is started again after a few seconds
  %[1]s get greeting
  %[1]s cluster status
%[8]s
Ctrl-C stops the cluster; the data stays in %[4]s.`, program, d.nodes[0].pid.Load(), d.nodes[0].id, d.data, d.nodes[0].http, curl, setup, d.evictionTour(program))
}

// evictionTour fills a small quota, so that the other keys stay. The hash tag keeps that quota in one group.
func (d *devCluster) evictionTour(program string) string {
	if !d.isCache {
		return ""
	}
	return fmt.Sprintf(`
It is an LRU cache. Give a prefix room for two values, and store three:

  %[1]s rule set {lru} --max-bytes 1MiB
  for key in a b c; do printf %%0400000d 0 | %[1]s set {lru}$key -; done
  %[1]s rule list           # KEYS is 2, and EVICTED is 1: the oldest key, {lru}a
`, program)
}

// devCertLife is how long the certificates of a cluster for trying things out are valid.
const devCertLife = 10 * 365 * 24 * time.Hour

// secure makes certificates for the nodes and for a user, as far as they are missing, and lets the nodes use them.
func (d *devCluster) secure() error {
	dir := filepath.Join(d.data, "certs")
	if absent(filepath.Join(dir, "ca.crt")) {
		if err := certs.NewAuthority(dir, devCertLife); err != nil {
			return err
		}
	}
	authority, err := certs.OpenAuthority(dir)
	if err != nil {
		return err
	}
	issue := func(name certs.Name, out string) error {
		if !absent(out) {
			return nil
		}
		return authority.Issue(out, name, nil, devCertLife)
	}
	for _, n := range d.nodes {
		own := filepath.Join(dir, "node-"+n.id)
		if err := issue(certs.Name{Node: n.id}, own); err != nil {
			return err
		}
		n.args = append(n.args, "--certs", own)
	}
	d.certs = filepath.Join(dir, "user-dev")
	return issue(certs.Name{User: "dev"}, d.certs)
}

func absent(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
