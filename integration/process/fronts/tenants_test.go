package fronts

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

var tenantsFlag = flag.Duration("tenants", 0, "measure each phase of the tenants for `D`, and compare with Redis servers")

const (
	tenantCount   = 200
	adminPassword = "password-of-the-admin"
	// saltedTenants have a password with the slow hash. Setting those of all would take most of the test's time.
	saltedTenants = 10
)

// The first tenants are noisy.
const (
	leaker = iota
	forgetful
	broadcaster
	bulkReader
	firstQuiet
)

// TestTenantsDoNotHurtEachOther runs 200 tenants on three nodes, and kills the master. Clients find the master by Sentinel, and connect
// again if their connection breaks. No command may get an error, no connection may be closed for its memory, and no write may be lost.
func TestTenantsDoNotHurtEachOther(t *testing.T) {
	t.Parallel()
	h := startHoster(t)
	quiet := startQuietTenants(h.clients, h.connect)
	t.Logf("alone: %s; %d MiB", quiet.measure(t), memoryOf(t, h.pids()))

	noise := h.startNoise()
	awaitRounds(t, noise)
	t.Logf("beside the noisy ones: %s; %d MiB", quiet.measure(t), memoryOf(t, h.pids()))
	h.wantNoEvictions()

	master := h.admin().Socket.RemoteAddr().String()
	for _, n := range h.Nodes {
		if n.RESP == master {
			n.Kill()
		}
	}
	awaitRounds(t, noise)
	quiet.measure(t)
	h.wantNoEvictions()
	h.clients.stop()
	if *tenantsFlag > 0 {
		h.End()
		measureRedisServers(t)
	}
}

// hoster is a cluster with a database, a quota and a user for each tenant.
type hoster struct {
	*livecluster.Cluster
	sentinels []string
	clients   *tenantClients
}

func tenantName(tenant int) string     { return fmt.Sprint("tenant", tenant) }
func tenantPassword(tenant int) string { return "password-of-" + tenantName(tenant) }
func tenantDB(tenant int) int          { return 1 + 5*tenant }

func startHoster(t *testing.T) *hoster {
	h := &hoster{Cluster: livecluster.New(t, 3, "--memory", "1GiB", "--groups", "1"), sentinels: livecluster.FreeAddresses(t, 3)}
	for i, n := range h.Nodes {
		n.Args = append(n.Args, "--sentinel", h.sentinels[i])
		n.Start()
	}
	h.Connect()
	h.clients = newTenantClients(t)
	suite.Eventually(t, "the databases", func() error { return direct.Of(h.Client).SetConfig(t.Context(), "databases", "1024") })
	var rules errgroup.Group
	rules.SetLimit(10) // each waits until the group has it
	for tenant := range tenantCount {
		quota := rule.Rule{Prefix: string(database.Prefix(tenantDB(tenant))), Evict: "lru", MaxBytes: 2 * mib}
		if tenant == bulkReader {
			quota.MaxBytes = 64 * mib
		}
		rules.Go(func() error { return h.Client.SetRule(t.Context(), quota, true) })
	}
	if err := rules.Wait(); err != nil {
		t.Fatal(err)
	}
	for _, n := range h.Nodes {
		redisconn.Dial(t, n.RESP).MustReply(t, "CONFIG", "SET", "maxclients", "450")
	}
	admin := h.admin()
	admin.MustReply(t, "CONFIG", "SET", "requirepass", adminPassword)
	for tenant := range tenantCount {
		password := ">" + tenantPassword(tenant)
		if tenant >= saltedTenants && *tenantsFlag == 0 {
			password = fmt.Sprintf("#%x", sha256.Sum256([]byte(tenantPassword(tenant))))
		}
		name := tenantName(tenant)
		admin.MustReply(t, "ACL", "SETUSER", name, "on", password, "~*", "&"+name+":*", "+@all", fmt.Sprint("db=", tenantDB(tenant)))
	}
	limit := h.CommandLine().Command("user", "limit", tenantName(leaker), "--max-connections", "50")
	limit.Env = append(limit.Env, "RINGRAFT_USER=default", "RINGRAFT_SECRET="+adminPassword)
	if out, err := limit.CombinedOutput(); err != nil {
		t.Fatalf("user limit: %v: %s", err, out)
	}
	return h
}

func dialRedis(network, address string) (*redisconn.Conn, error) {
	socket, err := net.DialTimeout(network, address, suite.Timeout)
	if err != nil {
		return nil, err
	}
	return &redisconn.Conn{Socket: socket, In: bufio.NewReader(socket)}, nil
}

func (h *hoster) dialMaster() (*redisconn.Conn, error) {
	sentinel, err := dialRedis("tcp", h.sentinels[rand.IntN(len(h.sentinels))])
	if err != nil {
		return nil, err
	}
	defer sentinel.Socket.Close()
	reply, err := sentinel.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
	fields := strings.Fields(reply)
	if err != nil || fields[0] != "*2" {
		return nil, fmt.Errorf("no master: %q, %v", reply, err)
	}
	return dialRedis("tcp", net.JoinHostPort(fields[2], fields[4]))
}

func (h *hoster) admin() (c *redisconn.Conn) {
	suite.Eventually(h.T, "a master", func() (err error) {
		c, err = h.dialMaster()
		return err
	})
	h.T.Cleanup(func() { c.Socket.Close() })
	c.MustReply(h.T, "AUTH", "default", adminPassword)
	return c
}

func (h *hoster) connect(tenant int) (*redisconn.Conn, error) {
	c, err := h.dialMaster()
	if err != nil {
		return nil, err
	}
	err = expect(c, "+OK", "AUTH", tenantName(tenant), tenantPassword(tenant))
	if err == nil {
		err = expect(c, "+OK", "SELECT", strconv.Itoa(tenantDB(tenant)))
	}
	if err != nil {
		return nil, errors.Join(err, c.Socket.Close())
	}
	return c, nil
}

func (h *hoster) pids() (pids []int) {
	for _, n := range h.Nodes {
		pids = append(pids, n.Pid())
	}
	return pids
}

func (h *hoster) wantNoEvictions() {
	stats := h.admin().Must(h.T, "INFO", "stats")
	if !strings.Contains(stats, "evicted_clients:0\r") || !strings.Contains(stats, "evicted_keys:0\r") {
		h.T.Errorf("the master has evicted clients or keys:\n%s", stats)
	}
}

// errWrongReply fails the test. After other errors, a client connects again.
var errWrongReply = errors.New("wrong reply")

func expect(c *redisconn.Conn, prefix string, command ...string) error {
	reply, err := c.Do(command...)
	if err == nil && !strings.HasPrefix(reply, prefix) {
		return fmt.Errorf("%w to %s: %.200q, want %.50q", errWrongReply, command[0], reply, prefix)
	}
	return err
}

// tenantClients owns the goroutines of all tenants.
type tenantClients struct {
	t       *testing.T
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func newTenantClients(t *testing.T) *tenantClients {
	all := &tenantClients{t: t}
	all.ctx, all.cancel = context.WithCancel(t.Context())
	t.Cleanup(all.stop)
	return all
}

func (all *tenantClients) stop() {
	all.cancel()
	all.running.Wait()
}

type connector func(tenant int) (*redisconn.Conn, error)

// repeat runs a client, with pauses of about the given length. It returns the count of its successful rounds.
func (all *tenantClients) repeat(connect connector, tenant int, pause time.Duration, round func(*redisconn.Conn) error) *atomic.Int64 {
	rounds := new(atomic.Int64)
	session := func() error {
		c, err := connect(tenant)
		if err != nil {
			return err
		}
		defer c.Socket.Close()
		stop := context.AfterFunc(all.ctx, func() { c.Socket.Close() })
		defer stop()
		for {
			if err := round(c); err != nil {
				return err
			}
			rounds.Add(1)
			if err := suite.Sleep(all.ctx, pause/2+rand.N(pause)); err != nil {
				return err
			}
		}
	}
	all.running.Go(func() {
		for all.ctx.Err() == nil {
			if err := session(); errors.Is(err, errWrongReply) {
				all.t.Errorf("%s: %v", tenantName(tenant), err)
				return
			}
			_ = suite.Sleep(all.ctx, 200*time.Millisecond)
		}
	})
	return rounds
}

// awaitRounds returns when each client has begun and completed another round.
func awaitRounds(t *testing.T, clients []*atomic.Int64) {
	t.Helper()
	var before []int64
	for _, rounds := range clients {
		before = append(before, rounds.Load())
	}
	for i, rounds := range clients {
		served := suite.ComesTrue(2*suite.Timeout, func() bool { return rounds.Load() >= before[i]+2 || t.Failed() })
		if !served || t.Failed() {
			t.Fatalf("client %d of %d has had %d rounds", i, len(clients), rounds.Load()-before[i])
		}
	}
}

func (h *hoster) startNoise() (clients []*atomic.Int64) {
	start := func(count int, connect connector, tenant int, pause time.Duration, round func(*redisconn.Conn) error) {
		for range count {
			clients = append(clients, h.clients.repeat(connect, tenant, pause, round))
		}
	}
	anonymous := func(int) (*redisconn.Conn, error) { return h.dialMaster() }
	start(1, anonymous, leaker, time.Second, h.leak)
	start(60, anonymous, forgetful, 100*time.Millisecond, func(c *redisconn.Conn) error {
		return expect(c, "-WRONGPASS", "AUTH", tenantName(forgetful), "the-old-password")
	})
	start(1, anonymous, forgetful, time.Second, func(c *redisconn.Conn) error {
		return expect(c, "+OK", "AUTH", tenantName(forgetful), tenantPassword(forgetful))
	})

	channel := tenantName(broadcaster) + ":catalog"
	message := strings.Repeat("c", 8*mib)
	subscribe := func(tenant int) (*redisconn.Conn, error) {
		c, err := h.connect(tenant)
		if err != nil {
			return nil, err
		}
		return c, expect(c, "*3", "SUBSCRIBE", channel)
	}
	start(1, h.connect, broadcaster, 2*time.Second, func(c *redisconn.Conn) error { return expect(c, ":", "PUBLISH", channel, message) })
	start(30, subscribe, broadcaster, time.Millisecond, func(c *redisconn.Conn) error {
		return skipValue(c, "*3\r\n"+redisconn.Bulk("message")+redisconn.Bulk(channel), len(message))
	})

	admin := h.admin()
	admin.MustReply(h.T, "SELECT", strconv.Itoa(tenantDB(bulkReader)))
	admin.MustReply(h.T, "SET", "model", strings.Repeat("m", 48*mib))
	start(8, h.connect, bulkReader, 2*time.Second, func(c *redisconn.Conn) error {
		if err := c.Send("GET", "model"); err != nil {
			return err
		}
		return skipValue(c, "", 48*mib)
	})
	return clients
}

// leak opens more connections than maxclients leaves, and closes only those that the node has closed.
func (h *hoster) leak(master *redisconn.Conn) error {
	for range 100 {
		c, err := dialRedis("tcp", master.Socket.RemoteAddr().String())
		if err != nil {
			return err
		}
		h.T.Cleanup(func() { c.Socket.Close() })
		err = expect(c, "+OK", "AUTH", tenantName(leaker), tenantPassword(leaker))
		if err == nil {
			continue
		}
		if _, err := c.Read(); errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("%w: a refused connection keeps its place", errWrongReply)
		}
		c.Socket.Close()
	}
	return nil
}

// skipValue reads a reply that ends with a long value, without keeping that.
func skipValue(c *redisconn.Conn, head string, size int) error {
	if err := c.Socket.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	head += fmt.Sprintf("$%d\r\n", size)
	got, err := c.In.Peek(len(head))
	if err != nil {
		return err
	}
	if string(got) != head {
		line, _ := c.In.ReadString('\n')
		return fmt.Errorf("%w: %q, want %q", errWrongReply, line, head)
	}
	buffer := make([]byte, 256<<10)
	for left := len(head) + size + 2; left > 0 && err == nil; left -= len(buffer) {
		_, err = io.ReadFull(c.In, buffer[:min(left, len(buffer))])
	}
	return err
}

// quietTenants each write a key and read it, five times a second. All use the same key names.
type quietTenants struct {
	clients []*atomic.Int64
	mu      sync.Mutex
	took    map[string][]time.Duration // by command
}

func startQuietTenants(all *tenantClients, connect connector) *quietTenants {
	q := &quietTenants{took: map[string][]time.Duration{}}
	for tenant := firstQuiet; tenant < tenantCount; tenant++ {
		written := 0
		value := func(n int) string { return fmt.Sprint(tenantName(tenant), ":", n) }
		q.clients = append(q.clients, all.repeat(connect, tenant, 200*time.Millisecond, func(c *redisconn.Conn) (err error) {
			if written == 0 {
				err = expect(c, "+OK", tenantData()...)
			} else {
				err = q.expect(c, redisconn.Bulk(value(written)), "GET", fmt.Sprint("order:", written))
			}
			if err == nil {
				err = q.expect(c, "+OK", "SET", fmt.Sprint("order:", written+1), value(written+1))
			}
			if err == nil {
				written++
			}
			return err
		}))
	}
	return q
}

// tenantData returns the command that fills a database.
func tenantData() []string {
	keys := 10
	if *tenantsFlag > 0 {
		keys = 1000
	}
	command := []string{"MSET"}
	for _, key := range names("page:", keys) {
		command = append(command, key, strings.Repeat("p", 100))
	}
	return command
}

func (q *quietTenants) expect(c *redisconn.Conn, prefix string, command ...string) error {
	begun := time.Now()
	err := expect(c, prefix, command...)
	took := time.Since(begun)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.took[command[0]] = append(q.took[command[0]], took)
	return err
}

func (q *quietTenants) measure(t *testing.T) (report string) {
	t.Helper()
	awaitRounds(t, q.clients)
	q.mu.Lock()
	clear(q.took)
	q.mu.Unlock()
	time.Sleep(*tenantsFlag)
	awaitRounds(t, q.clients)
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, command := range []string{"GET", "SET"} {
		took := slices.Sorted(slices.Values(q.took[command]))
		report += fmt.Sprintf(" %s median %v, p99 %v", command, took[len(took)/2], took[len(took)*99/100])
	}
	return report
}

// measureRedisServers gives each quiet tenant a server of its own, without replicas or persistence.
func measureRedisServers(t *testing.T) {
	var pids []int
	var sockets []string
	path := oracle.Path(t)
	for range tenantCount {
		socket := oracle.StartProgram(t, path)
		c := &redisconn.Conn{Socket: socket, In: bufio.NewReader(socket)}
		pids = append(pids, numberAfter(t, c.Must(t, "INFO", "server"), "process_id:"))
		sockets = append(sockets, socket.RemoteAddr().String())
	}
	quiet := startQuietTenants(newTenantClients(t), func(tenant int) (*redisconn.Conn, error) { return dialRedis("unix", sockets[tenant]) })
	t.Logf("%d Redis servers: %s; %d MiB", tenantCount, quiet.measure(t), memoryOf(t, pids))
}

// memoryOf returns the memory of processes in MiB. Pages that they share count once.
func memoryOf(t *testing.T, pids []int) int {
	kib := 0
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
		if err != nil {
			t.Logf("memory is not measured: %v", err)
			return 0
		}
		kib += numberAfter(t, string(text), "Pss:")
	}
	return kib >> 10
}

func numberAfter(t *testing.T, text, label string) (n int) {
	_, rest, _ := strings.Cut(text, label)
	if _, err := fmt.Sscan(rest, &n); err != nil {
		t.Fatalf("%s %v", label, err)
	}
	return n
}
