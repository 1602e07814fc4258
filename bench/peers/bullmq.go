package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// BullMQ, whose every step is a script over many keys. A job counts when it is added and completed. Needs Node.js and npm.

//go:embed bullmq.js
var bullMQScript []byte

//go:embed bullmqgap.js
var bullMQGapScript []byte

const jobsPerS = "jobs/s"

// The cases. Redis has no groups, so each is compared with the first case of Redis.
const (
	bullOneGroup = "1 group"
	bullTagged   = "4 groups, prefix {bull}"
	bullSpread   = "4 groups, default prefix"
)

func bullMQTargets() []target {
	toRedis := func(name string, reach float64) target {
		return target{"BullMQ, " + name + ", to redis", key{rowBullMQ, name, ringraft, jobsPerS}, key{rowBullMQ, bullOneGroup, redis, jobsPerS}, reach}
	}
	return []target{toRedis(bullOneGroup, 0.7), toRedis(bullTagged, 0.7), toRedis(bullSpread, 0.3)}
}

// bullMQ measures a queue whose keys have the prefix. The client uses the first node, whether that leads or not.
func bullMQ(name, prefix string) measure {
	return measure{name, []string{jobsPerS, cpuOfEach}, func(ctx context.Context, c *cluster) ([]reading, error) {
		ctx, cancel := context.WithTimeout(ctx, c.lab.duration+loadSlack)
		defer cancel()
		cmd, err := c.nodeJS(ctx, bullMQScript, prefix)
		if err != nil {
			return nil, err
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			return nil, err
		}
		if err := cmd.Start(); err != nil {
			return nil, fmt.Errorf("starting the load by BullMQ: %w", err)
		}
		readings, err := c.readBullMQ(json.NewDecoder(out))
		if err != nil {
			cancel()
		}
		if err = errors.Join(err, cmd.Wait()); err != nil {
			return nil, errors.Join(fmt.Errorf("the load by BullMQ: %w", err), c.lab.lastWords())
		}
		return readings, nil
	}}
}

// readBullMQ waits for the two lines of bullmq.js. The CPU time is that of all servers between them.
func (c *cluster) readBullMQ(lines *json.Decoder) ([]reading, error) {
	var done struct{ Jobs, Seconds float64 }
	if err := lines.Decode(&done); err != nil {
		return nil, fmt.Errorf("waiting for the warm-up: %w", err)
	}
	before, err := c.usage()
	if err != nil {
		return nil, err
	}
	meanwhile := watchBusy()
	if err := lines.Decode(&done); err != nil {
		return nil, fmt.Errorf("waiting for the result: %w", err)
	}
	after, err := c.usage()
	spent, b := float64((after.cpu - before.cpu).Microseconds()), meanwhile()
	return []reading{{jobsPerS, done.Jobs / done.Seconds, b}, {cpuOfEach, spent / done.Jobs, b}}, err
}

// bullMQGaps kills each node in turn, while all of them run scripts of one queue.
func bullMQGaps() measure {
	return measure{"SIGKILL, default prefix", []string{gap}, func(ctx context.Context, c *cluster) (readings []reading, err error) {
		for node := range c.nodes {
			if err := c.await(ctx, c.inPlace); err != nil {
				return nil, err
			}
			meanwhile := watchBusy()
			ms, err := c.bullMQGap(ctx, node)
			if err != nil {
				return nil, fmt.Errorf("the load by BullMQ: %w", err)
			}
			readings = append(readings, reading{gap, ms, meanwhile()})
			if err := c.restart(ctx, node); err != nil {
				return nil, err
			}
		}
		return readings, c.await(ctx, c.inPlace)
	}}
}

func (c *cluster) bullMQGap(ctx context.Context, victim int) (ms float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, loadSlack)
	defer cancel()
	var ports []string
	for _, address := range c.respAddresses() {
		ports = append(ports, address[strings.LastIndexByte(address, ':')+1:])
	}
	cmd, err := c.nodeJS(ctx, bullMQGapScript, strings.Join(ports, ","))
	if err != nil {
		return 0, err
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return 0, err
	}
	if _, err = fmt.Fscan(out, &ms); err == nil {
		c.nodes[victim].kill()
		_, err = fmt.Fscan(out, &ms)
	}
	return ms, errors.Join(err, cmd.Wait())
}
