package redisclients

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

var realServer = flag.String("redis", "", "the `redis-server` or valkey-server from which the tests of migrations move; default: Debian's")

// realRedis is a server of a test.
type realRedis struct {
	*redis.Client
	t            *testing.T
	address, dir string
	kill         func()
}

func startRedis(t *testing.T, config string, args ...string) *realRedis {
	t.Helper()
	r := &realRedis{t: t, address: unusedAddresses(t, 1)[0], dir: t.TempDir()}
	r.Client = open(t, redis.NewClient(&redis.Options{Addr: r.address, Protocol: 2, ReadTimeout: patience}))
	config = "bind " + strings.Replace(r.address, ":", "\nport ", 1) + "\nsave \"\"\nrepl-diskless-sync-delay 0\n" + config
	writeFile(t, filepath.Join(r.dir, "redis.conf"), []byte(config))
	r.run(args...)
	return r
}

func (r *realRedis) run(args ...string) {
	r.t.Helper()
	path, err := exec.LookPath(cmp.Or(*realServer, "redis-check-rdb")) // redis-tools has the server under this name
	if err != nil {
		r.t.Skip("there is no redis-server; Debian's redis-tools has one")
	}
	p := startProcess(r.t, &exec.Cmd{Path: path, Args: append([]string{"redis-server", "redis.conf"}, args...), Dir: r.dir})
	r.kill = p.Kill
	eventually(r.t, "Redis serves", func() error {
		p.mustRun()
		return r.Ping(r.t.Context()).Err()
	})
}

// load restarts the server from a dump.
func (r *realRedis) load(dump []byte) {
	r.kill()
	writeFile(r.t, filepath.Join(r.dir, "dump.rdb"), dump)
	r.run()
}

func (r *realRedis) must(args ...any) any {
	r.t.Helper()
	reply, err := r.Do(r.t.Context(), args...).Result()
	if err != nil && err != redis.Nil {
		r.t.Fatalf("%.100s: %v", fmt.Sprint(args...), err)
	}
	return reply
}

func writeFile(t *testing.T, path string, content []byte) string {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// fill writes each type in each encoding, in two databases. The largest collections have n elements.
func (r *realRedis) fill(prefix string, n int) {
	r.must("FUNCTION", "LOAD", "#!lua name="+prefix+"\nredis.register_function('"+prefix+"', function() return 1 end)")
	r.must("EVAL", `local call = redis.call
	for _, n in ipairs{3, tonumber(ARGV[2])} do
		local k = ARGV[1] .. n
		call('SET', k, string.rep('ab\255\r\n', n), 'EX', 3600)
		call('SET', k .. '\255', -n) call('SET', k .. 'empty', '') call('PFADD', k .. 'hll', n) call('SET', '', n)
		for i = 1, n do
			call('RPUSH', k .. 'list', i % 2 == 0 and (-7) ^ (i % 17) or string.rep('\254', i % 70))
			call('SADD', k .. 'ints', -i * 70000) call('SADD', k .. 'set', 'm' .. i)
			call('ZADD', k .. 'zset', i == 1 and '-inf' or i / 8, i) call('HSET', k .. 'hash', 'f' .. i, i)
			call('XADD', k .. 'stream', i .. '-' .. i % 3, 'f' .. i % 2, i)
		end
		for size = 16376, 16380 do call('XADD', k .. 'wide', size, 'f', string.rep('x', size)) call('RPUSH', k .. 'list', string.rep('x', size)) end
		call('EXPIRE', k .. 'zset', 7200)
		call('XGROUP', 'CREATE', k .. 'stream', 'g', 0) call('XGROUP', 'CREATE', k .. 'none', 'g', '$', 'MKSTREAM')
		call('XREADGROUP', 'GROUP', 'g', 'bob', 'COUNT', 2, 'STREAMS', k .. 'stream', '>')
		call('XREADGROUP', 'GROUP', 'g', 'ann', 'COUNT', 1100, 'STREAMS', k .. 'stream', '>')
		call('XDEL', k .. 'stream', '1-1')
		redis.pcall('HEXPIRE', k .. 'hash', 3600, 'FIELDS', 1, 'f1')
		redis.pcall('HSETEX', k .. 'ending', 'EX', 3600, 'FIELDS', 1, 'f1', 1)
		redis.pcall('XACKDEL', k .. 'stream', 'g', 'IDS', 1, '2-2')
		call('SELECT', 5)
	end`, 0, prefix, n)
}

// describeKeys reads a database with plain commands, so it shares no code with dumps. TTLs are in hours.
const describeKeys = `local call, all = redis.call, {}
	local function hours(seconds) return math.min(math.ceil((seconds - 60) / 3600), 2e6) end
	call('SELECT', ARGV[1])
	for _, k in ipairs(call('KEYS', '*')) do
		local kind, ttl, v = call('TYPE', k).ok, hours(call('TTL', k))
		if kind == 'string' then v = {call('GET', k)}
		elseif kind == 'list' then v = {call('LRANGE', k, 0, -1)}
		elseif kind == 'set' then v = call('SMEMBERS', k)
		elseif kind == 'zset' then v = call('ZRANGE', k, 0, -1, 'WITHSCORES') for i = 2, #v, 2 do v[i] = v[i - 1] .. string.format('%.17g', v[i]) end
		elseif kind == 'hash' then
			v = call('HGETALL', k) for i = 2, #v, 2 do v[i] = v[i - 1] .. '=' .. v[i] end
			local field = hours(redis.pcall('HTTL', k, 'FIELDS', 1, 'f1')[1] or 0)
			v[#v + 1], ttl = field, math.max(ttl, field)
		else
			v = {call('XRANGE', k, '-', '+'), call('XINFO', 'STREAM', k)[8]}
			for _, g in ipairs(call('XINFO', 'GROUPS', k)) do
				local pending = call('XPENDING', k, g[2], '-', '+', 1e6)
				for _, p in ipairs(pending) do p[3] = hours(p[3] / 1000 - 1800) end
				v[#v + 1] = {g[2], g[4], g[8], pending}
			end
		end
		all[#all + 1] = {k, kind, ttl, v}
	end
	return all`

func contentsAt(t *testing.T, address string) map[string]string {
	t.Helper()
	c, contents := open(t, redis.NewClient(&redis.Options{Addr: address, Protocol: 2, ReadTimeout: patience})), map[string]string{}
	for _, db := range []int{0, 1, 2, 5, 15} {
		keys, err := c.Eval(t.Context(), describeKeys, nil, db).Slice()
		if err != nil {
			t.Fatal(err)
		}
		for _, described := range keys {
			key, elements := described.([]any), []string{}
			for _, e := range key[3].([]any) {
				elements = append(elements, fmt.Sprint(e))
			}
			slices.Sort(elements)
			contents[fmt.Sprint(db, " ", key[0])] = fmt.Sprint(key[1:3], elements)
		}
	}
	for _, l := range c.FunctionList(t.Context(), redis.FunctionListQuery{WithCode: true}).Val() {
		contents[l.Name] = l.Code
	}
	return contents
}

func wantContents(t *testing.T, after, address string, want map[string]string) {
	t.Helper()
	got := contentsAt(t, address)
	for key, value := range want {
		if got[key] != value {
			t.Errorf("after %s, %q is %.150q; want %.150q", after, key, got[key], value)
		}
		delete(got, key)
	}
	if len(got) > 0 {
		t.Errorf("after %s, there are also %.40q", after, slices.Collect(maps.Keys(got)))
	}
}

// process is a program whose errors fail the test. Its standard output is apart from its log.
type process struct {
	*cluster.Process
	t       *testing.T
	outFile string
}

func startProcess(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd.Stdout = out
	return &process{cluster.Run(t, cmd), t, out.Name()}
}

// ringraft starts the command line.
func (d *dev) ringraft(t *testing.T, args ...string) *process {
	t.Helper()
	var endpoints []string
	for node := 1; node <= d.nodes; node++ {
		endpoints = append(endpoints, d.Native(node))
	}
	cmd := exec.Command(d.Cmd.Path, args...)
	cmd.Env = cluster.Env("RINGRAFT_TIMEOUT=30s", "RINGRAFT_ENDPOINTS="+strings.Join(endpoints, ","))
	return startProcess(t, cmd)
}

func (p *process) out() []byte  { return readFile(p.t, p.outFile) }
func (p *process) text() string { return p.Log() + string(p.out()) }

func (p *process) mustRun() {
	p.t.Helper()
	if !p.Running() {
		p.t.Fatalf("%s has ended: %.2000q", p.Cmd.Args[1:], p.text())
	}
}

func (p *process) says(text string) *process {
	p.t.Helper()
	eventually(p.t, fmt.Sprint(p.Cmd.Args[1:], " says ", text), func() error {
		p.mustRun()
		if !strings.Contains(p.text(), text) {
			return fmt.Errorf("it says %.1000q", p.text())
		}
		return nil
	})
	return p
}

// ends waits for an exit code, and for texts in the output.
func (p *process) ends(code int, texts ...string) *process {
	p.t.Helper()
	got, err := p.Wait(3 * patience)
	isMissing := func(text string) bool { return !strings.Contains(p.text(), text) }
	if err != nil || got != code || slices.ContainsFunc(texts, isMissing) {
		p.t.Fatalf("%s: exit code %d, %v, %.2000q; want %d and %q", p.Cmd.Args[1:], got, err, p.text(), code, texts)
	}
	return p
}

func (p *process) signal(s os.Signal) *process {
	p.t.Helper()
	if err := p.Signal(s); err != nil {
		p.t.Fatal(err)
	}
	return p
}

func unusedAddresses(t *testing.T, n int) []string {
	list, err := cluster.FreeAddresses(cluster.Localhost, n)
	if err != nil {
		t.Fatal(err)
	}
	return list
}
