package redisclients

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/oracle"
)

// Each cache framework caches the rows of a small database. Its program answers a line "FRAMEWORK REQUEST" with one line:
//
//	read ROW            the version on the row's page, and whether that was a "hit" or a "miss"
//	change ROW VERSION  stores the row, and invalidates its page
//	clear VERSION       stores all rows, and invalidates their tag or pattern
//
// The answer to a failed request begins with "error".

const shopRows = 8

type framework struct {
	name  string // its keys contain that
	local bool   // it caches in its own process, so an invalidation takes a moment
	ages  bool   // its clear grows with the age of the cache
	*shop
}

// TestCacheFrameworks shows that no page is stale in a full cache, through a failover. With -long, a tag has five million names.
func TestCacheFrameworks(t *testing.T) {
	t.Parallel()
	t.Run("Ringraft", func(t *testing.T) {
		t.Parallel()
		s := &ringraftSystem{startFleet(t, cluster.Program(t), nodes, "--groups", "4", "--memory", "2GiB")}
		s.addTenant()
		checkFrameworks(t, s)
	})
	t.Run("Redis", func(t *testing.T) {
		t.Parallel()
		checkFrameworks(t, startControl(t, oracle.Path(t), sentinelMode))
	})
}

func checkFrameworks(t *testing.T, s system) {
	oldNames, capacity := 10_000, 16<<20
	if *longForm {
		oldNames, capacity = 5_000_000, 1<<30
	}
	admin := s.access().login
	service := startService(t, s.access())
	all := startFrameworks(t, service, admin.asTenant())
	stopAutomaticFailovers(t, s)
	fillCache(t, s, capacity)
	tenant := open(t, redis.NewClient(&redis.Options{Addr: service, Password: admin.password, DB: admin.asTenant().database, ReadTimeout: patience}))
	for _, f := range all {
		f.changeEachRow(t, 1)
		var oldPages []string
		if f.ages {
			oldPages = ageCache(t, tenant, f.name, oldNames)
		}
		began := time.Now()
		f.must(t, "clear 2")
		t.Logf("%s: clear took %.1f s", f.name, time.Since(began).Seconds())
		f.wantPages(t, 2)
		if left := tenant.Exists(t.Context(), oldPages...).Val(); left != 0 {
			t.Errorf("%s has left %d old pages", f.name, left)
		}
	}

	killMaster(t, s)
	for _, f := range all {
		f.changeEachRow(t, 3)
		f.must(t, "clear 4")
		f.wantPages(t, 4)
	}
}

// stopAutomaticFailovers is for Redis. Its Sentinels would replace a master that runs a long script, or stalls on a busy machine. The
// deletes that the replicas lack would be lost.
func stopAutomaticFailovers(t *testing.T, s system) {
	control, isRedis := s.(*redisSentinel)
	if !isRedis {
		return
	}
	control.awaitHealth()
	for _, address := range control.way.addresses {
		c := open(t, redis.NewClient(&redis.Options{Addr: address, TLSConfig: control.admin.tls}))
		if err := c.Do(t.Context(), "SENTINEL", "SET", "mymaster", "down-after-milliseconds", time.Hour.Milliseconds()).Err(); err != nil {
			t.Fatal(err)
		}
	}
	control.awaitHealth() // one may have begun before
}

// killMaster leaves the failover to Ringraft. Redis first replicates all writes, and then gets exactly one failover: Sentinels that
// elect by themselves can promote a second replica, which lacks the invalidations at the first.
func killMaster(t *testing.T, s system) {
	control, isRedis := s.(*redisSentinel)
	if !isRedis {
		s.master().process.Kill()
		return
	}
	master, replicas := s.master(), len(s.members())-1
	c := master.connect(control.admin)
	defer c.Close()
	eventually(t, "all replicas have all writes", func() error {
		p := c.Pipeline()
		p.Set(t.Context(), "last write", "", 0) // WAIT covers the log up to the connection's own last write
		confirmed := p.Do(t.Context(), "WAIT", replicas, time.Second.Milliseconds())
		_, err := p.Exec(t.Context())
		if confirmed.Val() != int64(replicas) {
			return fmt.Errorf("%v do, %v", confirmed.Val(), err)
		}
		return nil
	})
	master.process.Kill()
	sentinel := redis.NewSentinelClient(&redis.Options{Addr: control.way.addresses[0], TLSConfig: control.admin.tls})
	defer sentinel.Close()
	eventually(t, "a failover begins", func() error { return sentinel.Failover(t.Context(), "mymaster").Err() })
}

func (f framework) changeEachRow(t *testing.T, version int) {
	t.Helper()
	for row := range shopRows {
		f.must(t, fmt.Sprint("read ", row))
		f.must(t, fmt.Sprint("change ", row, version))
	}
	f.wantPages(t, version)
}

// wantPages also waits until each page is cached.
func (f framework) wantPages(t *testing.T, version int) {
	t.Helper()
	for row := range shopRows {
		eventually(t, fmt.Sprintf("%s has version %d of row %d in its cache", f.name, version, row), func() error {
			got := f.must(t, fmt.Sprint("read ", row))
			if !f.local && !strings.HasPrefix(got, fmt.Sprint(version, " ")) {
				t.Fatalf("%s: row %d is stale: got %q, want version %d", f.name, row, got, version)
			}
			if got != fmt.Sprint(version, " hit") {
				return fmt.Errorf("got %q", got)
			}
			return nil
		})
	}
}

func (f framework) ask(t *testing.T, request string) string {
	t.Helper()
	fmt.Fprintln(f.requests, f.name, request)
	answer, err := f.answers.ReadString('\n')
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", f.name, request, err, cluster.Tail(string(readFile(t, f.log))))
	}
	return strings.TrimSpace(answer)
}

// must repeats a request until the framework reports a success.
func (f framework) must(t *testing.T, request string) (answer string) {
	t.Helper()
	eventually(t, f.name+" "+request, func() error {
		answer = f.ask(t, request)
		if strings.HasPrefix(answer, "error") {
			return fmt.Errorf("%s", answer)
		}
		return nil
	})
	return answer
}

// shop is a running program.
type shop struct {
	requests io.Writer
	answers  *bufio.Reader
	log      string
}

func startFrameworks(t *testing.T, address string, l login) (all []framework) {
	add := func(frameworks []framework, command ...string) {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = filepath.Join("testdata", "libraries")
		cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1", fmt.Sprint("ROWS=", shopRows),
			fmt.Sprintf("REDIS_URL=redis://%s:%s@%s/%d", l.user, l.password, address, l.database))
		program := startShop(t, cmd)
		for _, f := range frameworks {
			f.shop = program
			all = append(all, f)
		}
	}
	if isUsable(t, "Symfony", debian("php-cli php-redis php-symfony-cache")()) {
		add([]framework{{name: "symfony", ages: true}}, "php", "php/shop.php")
	}
	if interpreter, err := pythonEnvironment(); isUsable(t, "Python", err) {
		add([]framework{
			{name: "django-redis", ages: true}, {name: "cacheops", ages: true}, {name: "cashews", local: true}, {name: "redis-py", local: true},
		}, interpreter, "shop.py")
	}
	if classPath, err := currentJava.classPath(); isUsable(t, "Java", err) {
		add([]framework{{name: "spring", ages: true}, {name: "jedis", local: true}}, "java", "@../java/jvm.options", "-cp", classPath, "recovery.CachedShop")
	}
	return all
}

func startShop(t *testing.T, cmd *exec.Cmd) *shop {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stderr = log
	requests, _ := cmd.StdinPipe() // a failure shows in the first request
	answers, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	return &shop{requests: requests, answers: bufio.NewReader(answers), log: log.Name()}
}

// startService returns an address that leads to the master, and ends TLS. Not all frameworks can ask a Sentinel.
func startService(t *testing.T, way access) string {
	listener, err := net.Listen("tcp", cluster.Localhost+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go relayToMaster(t.Context(), client, way)
		}
	}()
	return listener.Addr().String()
}

func relayToMaster(ctx context.Context, client net.Conn, way access) {
	defer client.Close()
	master, err := namedMaster(ctx, way.addresses[:1], way.login.tls)
	if err != nil {
		master, err = namedMaster(ctx, way.addresses[1:2], way.login.tls)
	}
	if err != nil {
		return
	}
	server, err := tls.Dial("tcp", master, way.login.tls)
	if err != nil {
		return
	}
	var directions sync.WaitGroup
	for _, ends := range [][2]net.Conn{{client, server}, {server, client}} {
		directions.Go(func() {
			_, _ = io.Copy(ends[0], ends[1]) // either end may break
			ends[0].Close()
		})
	}
	directions.Wait()
}

// fillCache writes until keys are evicted. Symfony demands a policy that keeps its tags.
func fillCache(t *testing.T, s system, capacity int) {
	const valueBytes = 32 << 10
	for _, n := range s.members() {
		c := open(t, n.connect(s.access().login))
		eventually(t, "the limit is set", func() error {
			return c.Do(t.Context(), "CONFIG", "SET", "maxmemory", capacity, "maxmemory-policy", "volatile-lru", "appendonly", "no", "save", "").Err()
		})
	}
	c := open(t, s.master().connect(s.access().login))
	value := strings.Repeat("v", valueBytes)
	for i := 0; strings.Contains(c.Info(t.Context(), "stats").Val(), "evicted_keys:0\r"); i++ {
		inPipeline(t, c, func(p redis.Pipeliner) {
			for j := range 64 {
				p.Set(t.Context(), fmt.Sprint("filler:", i, ":", j), value, time.Hour)
			}
		})
	}
}

func inPipeline(t *testing.T, c *redis.Client, add func(redis.Pipeliner)) {
	t.Helper()
	eventually(t, "a pipeline succeeds", func() error {
		p := c.Pipeline()
		add(p)
		_, err := p.Exec(t.Context())
		return err
	})
}

// ageCache gives a framework's largest tag so many more names. A fifth of them have pages, and it returns a sample of those.
func ageCache(t *testing.T, c *redis.Client, framework string, names int) (sample []string) {
	var page, tag string
	for _, key := range c.Keys(t.Context(), "*"+framework+"*").Val() {
		switch {
		case c.Type(t.Context(), key).Val() == "string":
			page = key
		case c.SCard(t.Context(), key).Val() >= shopRows:
			tag = key
		}
	}
	prefix := page[:strings.LastIndex(page, ":")+1]
	for first := 0; first < names; first += 5000 {
		var members []any
		for i := range 5000 {
			members = append(members, fmt.Sprint(prefix, "old", first+i))
		}
		sample = append(sample, members[0].(string))
		inPipeline(t, c, func(p redis.Pipeliner) {
			for i := 0; i < len(members); i += 5 {
				p.Set(t.Context(), members[i].(string), "old", time.Hour)
			}
		})
		inPipeline(t, c, func(p redis.Pipeliner) {
			for i := 0; tag != "" && i < len(members); i += 1000 {
				p.SAdd(t.Context(), tag, members[i:i+1000]...)
			}
		})
	}
	return sample
}
