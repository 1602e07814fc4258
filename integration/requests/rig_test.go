package requests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/rule"
)

const (
	adminUser  = "ops"
	tenantUser = "shop"
	password   = "a-password-of-the-tests"

	tenantDatabase  = 5
	movedDatabase   = 1 // samples move keys there
	ballastDatabase = 9
)

// node is a process of the cluster.
type node struct {
	*cluster.Node
	http, admin string // addresses
	isWitness   bool
	watchdog    *watchdog
}

// rig is the cluster of a seed, and a Redis beside it. Its methods return errors, since the trials that call them are other tests.
type rig struct {
	setup
	nodes       []*node
	archiveDir  string
	redisSocket string
	web         *http.Client

	// These are new after each start.
	client  *client.Client
	ours    *conn // of an administrator, in the database of the trials
	redis   *conn
	store   store
	ballast ballast

	knownDemotions int // when ours was connected
}

func newRig(t *testing.T, s setup) *rig {
	r := &rig{setup: s, archiveDir: filepath.Join(t.TempDir(), "archive"), web: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers}, Timeout: suite.Timeout}}
	r.redisSocket = oracle.Start(t).RemoteAddr().String()
	program := *programFlag
	if program == "" {
		program = livecluster.Program(t)
	}
	livecluster.WaitForTurn(t)
	nodes, err := cluster.Nodes(program, t.TempDir(), cluster.OwnHost(), s.nodeCount(), s.flags(r.archiveDir)...)
	if err != nil {
		t.Fatal(err)
	}
	addresses := livecluster.FreeAddresses(t, 2*len(nodes))
	for i, process := range nodes {
		n := &node{Node: process, http: addresses[2*i], admin: addresses[2*i+1], isWitness: s.has(witness) && i == 2}
		n.Args = append(n.Args, "--http", n.http, "--admin", n.admin)
		if n.isWitness {
			n.Args = append(n.Args, "--witness")
		}
		r.nodes = append(r.nodes, n)
	}
	t.Cleanup(r.stop)
	return r
}

// start forms a new cluster, and empties Redis.
func (r *rig) start() error {
	r.stop()
	if err := os.RemoveAll(r.archiveDir); err != nil {
		return err
	}
	for _, n := range r.nodes {
		if err := errors.Join(os.RemoveAll(n.Data), r.startNode(n)); err != nil {
			return err
		}
	}
	if r.has(tenants) {
		if err := r.await(r.addUsers); err != nil {
			return err
		}
	}
	if err := r.await(r.connect); err != nil {
		return err
	}
	r.store = store{servers: []*conn{r.ours, r.redis}}
	r.ballast = ballast{}
	if err := r.store.run(command{"FLUSHALL"}); err != nil {
		return err
	}
	return r.addRules()
}

func (r *rig) startNode(n *node) error {
	if err := n.Start(); err != nil {
		return err
	}
	n.watchdog = watch(n.Process, r.memory)
	return nil
}

func (r *rig) stop() {
	r.disconnect()
	for _, n := range r.nodes {
		if n.watchdog != nil {
			n.watchdog.kill()
		}
	}
}

func (r *rig) addUsers() error {
	c, err := r.dialAs(r.nodes[0], adminUser, 0)
	if err != nil {
		c, err = dial("tcp", r.nodes[0].RESP, command{"ACL", "SETUSER", adminUser, "on", ">" + password, "~*", "&*", "+@all"}, login(adminUser))
	}
	if err != nil {
		return err
	}
	defer c.close()
	databases := fmt.Sprintf("db=%d,%d", movedDatabase, tenantDatabase)
	_, err = c.must(command{"ACL", "SETUSER", tenantUser, "on", ">" + password, "~*", "&news", "+@all", databases})
	return err
}

// addRules gives each tenant a rule. Only the other tenant has keys that may be lost, so neither has a quota.
func (r *rig) addRules() (err error) {
	if !r.has(tenants) {
		return nil
	}
	for _, database := range []int{tenantDatabase, ballastDatabase} {
		err = errors.Join(err, r.client.SetRule(context.Background(), rule.Rule{Prefix: databasePrefix(database), Evict: "allkeys-lru"}, false))
	}
	return err
}

// connect succeeds once all nodes are ready.
func (r *rig) connect() (err error) {
	r.disconnect()
	for _, n := range r.nodes {
		if _, err := r.fetch(n.admin, "/readyz"); err != nil {
			return err
		}
	}
	r.knownDemotions = r.demotions()
	if r.client, err = r.dialClient(); err != nil {
		return err
	}
	if r.ours, err = r.dialAs(r.nodes[0], adminUser, r.database()); err != nil {
		return err
	}
	if r.redis, err = r.dialRedis(); err != nil {
		return err
	}
	r.store.servers = []*conn{r.ours, r.redis}
	_, err = r.ours.must(command{"DBSIZE"})
	return err
}

// demotions returns how often the running nodes have disconnected their Redis clients for a new master.
func (r *rig) demotions() (count int) {
	for _, n := range r.nodes {
		count += strings.Count(n.Process.Log(), "this node has become a replica; its Redis clients are disconnected")
	}
	return count
}

func (r *rig) disconnect() {
	if r.client != nil {
		r.client.Close()
	}
	for _, c := range []*conn{r.ours, r.redis} {
		if c != nil {
			c.close()
		}
	}
	r.web.CloseIdleConnections()
}

// replay kills a node, and waits until it has applied its log again.
func (r *rig) replay(n *node) error {
	if err := r.checkMemory(); err != nil {
		return err
	}
	n.watchdog.kill()
	if err := r.startNode(n); err != nil {
		return err
	}
	if err := r.await(r.connect); err != nil {
		return err
	}
	_, err := r.settle()
	return err
}

// checkMemory returns an error if a process has exceeded its memory, or has ended.
func (r *rig) checkMemory() (all error) {
	for _, n := range r.nodes {
		if err := n.watchdog.check(); err != nil {
			all = errors.Join(all, fmt.Errorf("%s: %w", n.ID, err))
		}
	}
	return all
}

// await calls probe until it succeeds. It gives up at once if a node has ended.
func (r *rig) await(probe func() error) error {
	deadline := time.Now().Add(suite.Timeout)
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		err := probe()
		if err == nil || r.checkMemory() != nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}

// database is the one that trials use.
func (r *rig) database() int {
	if r.has(tenants) {
		return tenantDatabase
	}
	return 0
}

// databasePrefix is what other protocols put before the keys of a database.
func databasePrefix(database int) string {
	if database == 0 {
		return ""
	}
	return fmt.Sprintf("@db%d:", database)
}

func login(user string) command { return command{"AUTH", user, password} }

func selection(database int) command { return command{"SELECT", strconv.Itoa(database)} }

// dialAs logs in only if the cluster has users.
func (r *rig) dialAs(n *node, user string, database int) (*conn, error) {
	if r.has(tenants) {
		return dial("tcp", n.RESP, login(user), selection(database))
	}
	return dial("tcp", n.RESP, selection(database))
}

func (r *rig) dialRedis() (*conn, error) { return dial("unix", r.redisSocket, selection(r.database())) }

// dialClient returns a patient client. On a busy machine, another one sends its writes again, and that adds to their cost.
func (r *rig) dialClient() (*client.Client, error) {
	cfg := client.Config{RequestTimeout: suite.Timeout, AttemptTimeout: suite.Timeout, DialTimeout: suite.Timeout}
	for _, n := range r.nodes {
		cfg.Endpoints = append(cfg.Endpoints, n.Native)
	}
	if r.has(tenants) {
		cfg.User = adminUser
		cfg.Secret = password
	}
	ctx, cancel := context.WithTimeout(context.Background(), suite.Timeout)
	defer cancel()
	return client.New(ctx, cfg)
}

// open sends an HTTP request as the administrator.
func (r *rig) open(req *http.Request) (*http.Response, error) {
	if r.has(tenants) {
		req.SetBasicAuth(adminUser, password)
	}
	req.Header.Set("Accept-Encoding", "identity")
	return r.web.Do(req)
}

// exchange is open for a response that ends.
func (r *rig) exchange(req *http.Request) (res *http.Response, body []byte, err error) {
	res, err = r.open(req)
	if err != nil {
		return nil, nil, err
	}
	defer res.Body.Close()
	body, err = io.ReadAll(res.Body)
	return res, body, err
}

func (r *rig) fetch(address, path string) ([]byte, error) {
	req, err := http.NewRequest(http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return nil, err
	}
	res, body, err := r.exchange(req)
	if err == nil && res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s at %s: %s: %s", path, address, res.Status, body)
	}
	return body, err
}
