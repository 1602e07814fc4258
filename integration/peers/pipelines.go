package main

import (
	"context"
	"fmt"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

// pipelines is a closed loop with what redis-benchmark lacks: a mix of commands, CLIENT TRACKING and WAIT. It encodes all commands ahead,
// and so leaves more of the shared cores to the servers.
type pipelines struct {
	connections, depth int
	command            func(position int) []string
	greeting           []string // the first command of each connection, if any
	waits              bool     // Redis gets WAIT 1 behind each pipeline. Ringraft always waits for a replica
}

// usualPipelines has 50 connections with pipelines of 16.
func usualPipelines(command func(position int) []string) pipelines {
	return pipelines{connections: 50, depth: 16, command: command}
}

func (p pipelines) named(name string) measure {
	return measure{fmt.Sprintf("%s, %d × %d", name, p.connections, p.depth), []string{opsPerS, leaderCPU, followerCPU}, p.run}
}

func (p pipelines) run(ctx context.Context, c *cluster) ([]reading, error) {
	ctx, cancel := context.WithTimeout(ctx, c.lab.duration+readyWait)
	defer cancel() // closes the connections
	requests, replies := p.encode(p.waits && !c.lab.isRingraft())
	conns, err := p.connect(ctx, c)
	if err != nil {
		return nil, err
	}
	exchange := func(client, number int) error { return conns[client].exchange(requests[number%len(requests)], replies) }
	if _, err := closedLoop(c.lab.duration/5, len(conns), exchange); err != nil {
		return nil, err
	}
	var answered int
	e, err := c.during(func() (err error) {
		answered, err = closedLoop(c.lab.duration, len(conns), exchange)
		return err
	})
	commands := float64(answered * p.depth)
	return e.readings(opsPerS, commands/e.took.Seconds(), c.leader, commands), err
}

// encode returns pipelines with keySpace commands in all, and the number of replies to each.
func (p pipelines) encode(waits bool) (requests [][]byte, replies int) {
	requests = make([][]byte, keySpace/p.depth)
	for i := range requests {
		for position := range p.depth {
			requests[i] = resp.AppendCommand(requests[i], p.command(position)...)
		}
		if waits {
			requests[i] = resp.AppendCommand(requests[i], "WAIT", "1", "0")
		}
	}
	if waits {
		return requests, p.depth + 1
	}
	return requests, p.depth
}

func (p pipelines) connect(ctx context.Context, c *cluster) (conns []*respConn, err error) {
	for range p.connections {
		conn, err := c.dial(ctx, c.primary())
		if err == nil && p.greeting != nil {
			err = conn.exchange(resp.Command(p.greeting...), 1)
		}
		if err != nil {
			return nil, err
		}
		conns = append(conns, conn)
	}
	return conns, nil
}
