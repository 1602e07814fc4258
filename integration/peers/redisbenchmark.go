package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	keySpace  = 100_000
	valueSize = 128 // bytes
)

// benchmark is a load by redis-benchmark.
type benchmark struct {
	command               string // the last arguments: a test such as "-t set", or a command
	connections, pipeline int
	keys                  int // the range of __rand_int__; 0: keySpace
	database              int
	atFollower            bool // Redis takes no writes there, so its primary is asked
}

// run measures for about that long. redis-benchmark only takes a number of requests, so two short runs warm up and find that number.
func (b benchmark) run(ctx context.Context, c *cluster, duration time.Duration) ([]reading, error) {
	least := 4 * b.connections * b.pipeline
	readings, err := b.send(ctx, c, least)
	for _, d := range []time.Duration{duration / 5, duration} {
		if err != nil {
			break
		}
		readings, err = b.send(ctx, c, max(least, int(readings[0].value*d.Seconds())))
	}
	return readings, err
}

// send returns the rate and the CPU time of that many requests.
func (b benchmark) send(ctx context.Context, c *cluster, requests int) ([]reading, error) {
	tool, found := c.lab.tools[benchmarkTool]
	if !found {
		return nil, skipped{benchmarkTool + " is not installed"}
	}
	ctx, cancel := context.WithTimeout(ctx, c.lab.duration+loadSlack)
	defer cancel()
	address := c.primary()
	if b.atFollower && c.lab.system != redis && c.lab.system != valkey {
		address = c.resp[(c.leader+1)%len(c.resp)]
	}
	host, port, _ := strings.Cut(address, ":")
	tool.args = strings.Fields(fmt.Sprintf("--csv -h %s -p %s -r %d -d %d -c %d -P %d -n %d --dbnum %d %s",
		host, port, cmp.Or(b.keys, keySpace), valueSize, b.connections, b.pipeline, requests, b.database, b.command))
	tool.args = append(c.lab.security.benchmarkFlags(), tool.args...)
	var out []byte
	e, err := c.during(func() (err error) {
		out, err = outputOf(benchmarkTool, tool.exec(ctx)) // it fails at the first error reply
		return err
	})
	if err != nil {
		return nil, errors.Join(err, c.lab.lastWords())
	}
	rate, err := parseRate(string(out))
	rate = min(rate, 1000*float64(requests)) // it counts whole milliseconds, and prints "inf" for none
	return e.readings(opsPerS, rate, c.leader, float64(requests)), err
}

// parseRate finds the requests per second among the warnings and the CSV of redis-benchmark.
func parseRate(out string) (float64, error) {
	for line := range strings.Lines(out) {
		if fields := strings.Split(line, `","`); len(fields) > 2 && fields[1] != "rps" {
			return strconv.ParseFloat(fields[1], 64)
		}
	}
	return 0, fmt.Errorf("%s printed no rate: %q", benchmarkTool, out)
}
