package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
)

// BullMQ, whose every step is a script over many keys. A job counts when it is added and completed. Needs Node.js and npm.

//go:embed bullmq.js
var bullMQScript []byte

const jobsPerS = "jobs/s"

func bullMQLoads() []measure {
	return []measure{bullMQ("prefix {bull}", "{bull}"), bullMQ("default prefix", "bull")}
}

// bullMQ measures a queue whose keys have the prefix.
func bullMQ(name, prefix string) measure {
	return measure{name, []string{jobsPerS, leaderCPU, followerCPU}, func(ctx context.Context, c *cluster) ([]reading, error) {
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

// readBullMQ waits for the two lines of bullmq.js. The CPU time is measured between them.
func (c *cluster) readBullMQ(lines *json.Decoder) ([]reading, error) {
	var done struct{ Jobs, Seconds float64 }
	if err := lines.Decode(&done); err != nil {
		return nil, fmt.Errorf("waiting for the warm-up: %w", err)
	}
	e, err := c.during(func() error { return lines.Decode(&done) })
	if err != nil {
		return nil, fmt.Errorf("waiting for the result: %w", err)
	}
	return e.readings(jobsPerS, done.Jobs/done.Seconds, c.leader, done.Jobs), nil
}
