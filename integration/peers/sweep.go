package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/client"
	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
)

// The row sweep times each feature of features.go through each interface that has it, without pipelines. Redis stands beside all of them
// with its own protocol.

const (
	sweepCallers = 32
	// lineCallers is lower, because each call starts a process.
	lineCallers = 2
)

// front is an interface of a cluster.
type front struct {
	name    string
	callers int
	has     func(feature) bool
	// open returns a function that makes one call. Its connections end with ctx.
	open func(context.Context, *cluster, feature) (call func(input) error, err error)
}

func fronts() []front {
	inRedis := func(f feature) bool { return f.redis != nil }
	return []front{
		{"Redis protocol", sweepCallers, inRedis, openRedisPort},
		{"cluster port", sweepCallers, inRedis, openClusterPort},
		{"HTTP", sweepCallers, func(f feature) bool { return f.http != nil }, openHTTP},
		{"Go client", sweepCallers, func(f feature) bool { return f.native != nil }, openNative},
		{"command line", lineCallers, func(f feature) bool { return f.line != nil }, openLine},
	}
}

func sweepScenarios() []scenario {
	var ours, theirs []measure
	for _, f := range features() {
		for _, s := range sizes() {
			var peer remembered
			for _, via := range fronts() {
				if !via.has(f) {
					continue
				}
				name := fmt.Sprintf("%s, %s, %s", f.name, s.name, via.name)
				ours = append(ours, via.measure(name, f, s))
				if f.redis != nil && via.callers == sweepCallers {
					theirs = append(theirs, peer.once(fronts()[0].measure(name, f, s)))
				}
			}
		}
	}
	return []scenario{{rowSweep, ringraft, startAllPorts, ours}, {rowSweep, redis, startWithoutRewrites, theirs}}
}

// remembered is what was read of one cluster, so that it can stand beside several cases.
type remembered struct {
	of       *cluster
	readings []reading
}

func (r *remembered) once(m measure) measure {
	return measure{m.name, m.units, func(ctx context.Context, c *cluster) (_ []reading, err error) {
		if r.of == c {
			return r.readings, nil
		}
		r.readings, err = m.measure(ctx, c)
		if err == nil {
			r.of = c
		}
		return r.readings, err
	}}
}

func startAllPorts(ctx context.Context, l *lab) (*cluster, error) {
	ports := []string{"--resp", "--resp-cluster", "--http"}
	if l.profiles != "" {
		ports = append(ports, "--admin")
	}
	members, err := newMembers(launcher.Localhost, 3, ports...)
	if err != nil {
		return nil, err
	}
	return l.form(ctx, 1, members)
}

func (via front) measure(name string, f feature, s size) measure {
	return measure{name, []string{opsPerS, totalCPU}, func(ctx context.Context, c *cluster) ([]reading, error) {
		ctx, cancel := context.WithTimeout(ctx, loadSlack)
		defer cancel()
		if err := c.prepare(ctx, f, s); err != nil {
			return nil, err
		}
		call, err := via.open(ctx, c, f)
		if err != nil {
			return nil, err
		}
		run := time.Now().UnixMilli()
		begun := 0 // calls of the warm-up
		step := func(caller, number int) error { return call(input{s, run, begun + number, caller}) }
		begun, err = closedLoop(c.lab.duration/16, via.callers, step)
		if err != nil {
			return nil, err
		}
		var calls int
		e, err := c.during(func() (err error) {
			calls, err = closedLoop(c.lab.duration/4, via.callers, step)
			return err
		})
		rate, cost := float64(calls)/e.took.Seconds(), float64(e.cpu.sum().Microseconds())/float64(calls)
		return []reading{{opsPerS, rate, e.busy}, {unit: totalCPU, value: cost}}, err
	}}
}

// prepare replaces all data by that of a feature.
func (c *cluster) prepare(ctx context.Context, f feature, s size) error {
	writer := goredis.NewClient(&goredis.Options{Addr: c.portOfLeader("--resp"), ReadTimeout: readyWait})
	defer writer.Close()
	commands := [][]string{{"FLUSHALL"}}
	if f.data != nil {
		commands = append(commands, f.data(s)...)
	}
	for part := range slices.Chunk(commands, 1000) {
		if err := sendCommands(ctx, writer.Pipeline(), part); err != nil {
			return err
		}
	}
	return nil
}

// portOfLeader returns the address behind a flag of Ringraft, or that of Redis.
func (c *cluster) portOfLeader(flag string) string {
	if c.members == nil {
		return c.primary()
	}
	return c.members[c.leader].ports[flag]
}

func sendCommands(ctx context.Context, pipeline goredis.Pipeliner, commands [][]string) error {
	for _, command := range commands {
		args := make([]any, len(command))
		for i, arg := range command {
			args[i] = arg
		}
		pipeline.Do(ctx, args...)
	}
	_, err := pipeline.Exec(ctx)
	return err
}

func openRedisPort(ctx context.Context, c *cluster, f feature) (func(input) error, error) {
	return callerOf(ctx, goredis.NewClient(&goredis.Options{Addr: c.portOfLeader("--resp"), PoolSize: sweepCallers}), f), nil
}

func openClusterPort(ctx context.Context, c *cluster, f feature) (func(input) error, error) {
	options := &goredis.ClusterOptions{Addrs: []string{c.portOfLeader("--resp-cluster")}, PoolSize: sweepCallers}
	return callerOf(ctx, goredis.NewClusterClient(options), f), nil
}

// callerOf sends several commands as a transaction.
func callerOf(ctx context.Context, r goredis.UniversalClient, f feature) func(input) error {
	context.AfterFunc(ctx, func() { r.Close() })
	return func(in input) error {
		commands := f.redis(in)
		if len(commands) > 1 {
			return sendCommands(ctx, r.TxPipeline(), commands)
		}
		return sendCommands(ctx, r.Pipeline(), commands)
	}
}

// httpCall sends a request, and decodes the answer into answer unless that is nil. The body is bytes, a JSON document, or nil.
type httpCall func(method, path string, body, answer any) error

func openHTTP(ctx context.Context, c *cluster, f feature) (func(input) error, error) {
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: sweepCallers}}
	context.AfterFunc(ctx, web.CloseIdleConnections)
	send := func(method, path string, body, answer any) error {
		request, err := newRequest(ctx, method, "http://"+c.portOfLeader("--http")+path, body)
		if err != nil {
			return err
		}
		response, err := web.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		switch {
		case err != nil || response.StatusCode >= http.StatusBadRequest:
			return errors.Join(err, fmt.Errorf("%s %s: %s: %.300s", method, path, response.Status, text))
		case answer != nil:
			return json.Unmarshal(text, answer)
		}
		return nil
	}
	return func(in input) error { return f.http(send, in) }, nil
}

func newRequest(ctx context.Context, method, url string, body any) (*http.Request, error) {
	raw, isRaw := body.([]byte)
	if isRaw || body == nil {
		return http.NewRequestWithContext(ctx, method, url, bytes.NewReader(raw))
	}
	encoded, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(encoded))
	if err == nil {
		request.Header.Set("Content-Type", "application/json")
	}
	return request, err
}

func openNative(ctx context.Context, c *cluster, f feature) (func(input) error, error) {
	native, err := client.New(ctx, client.Config{Endpoints: []string{c.members[c.leader].native}})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { native.Close() })
	return func(in input) error { return f.native(ctx, native, in) }, nil
}

func openLine(ctx context.Context, c *cluster, f feature) (func(input) error, error) {
	return func(in input) error {
		args, stdin := f.line(in)
		cmd := exec.CommandContext(ctx, c.lab.tools[ringraft].program, args...)
		cmd.Env = append(c.lab.security.environment(), "RINGRAFT_ENDPOINTS="+c.members[c.leader].native)
		cmd.Stdin = strings.NewReader(stdin)
		_, err := outputOf(args[0], cmd)
		return err
	}, nil
}
