package main

import (
	"context"
	"fmt"
	"strconv"
)

// Queues: jobs that are pushed, and that 64 workers claim and settle. A job counts when a worker has it, and its latency is the time until
// then.

// jobsInFlight are how many jobs are pushed and not claimed yet, at most.
func jobsInFlight() []int { return []int{64, 512} }

func queueCase(inFlight int) string { return fmt.Sprintf("%d jobs in flight", inFlight) }

// jobs has a client for each job in flight, or for each so many, which it pushes in one call. Ringraft's client can do that. The clients of
// the others send what comes at the same time together, or cannot.
func jobs(system string, each int) []measure {
	var list []measure
	for _, n := range jobsInFlight() {
		args := []string{"--op", "job", "--clients", strconv.Itoa(n / each)}
		if system != "" {
			args = append(args, "--system", system)
		}
		name := queueCase(n)
		if each > 1 {
			name += inCalls
			args = append(args, "--pipeline", strconv.Itoa(each))
		}
		list = append(list, loaded(name, args...))
	}
	return list
}

const (
	jobsInCall = 16
	inCalls    = ", 16 in a call"
)

// startAsynq starts one server that syncs every write. Asynq waits for no replicas.
func startAsynq(_ context.Context, l *lab) (*cluster, error) {
	addresses, err := freeAddresses(1)
	if err != nil {
		return nil, err
	}
	c := &cluster{lab: l, loader: loadTool, loadArgs: []string{"--system", "asynq", "--endpoints", addresses[0]}}
	return c, c.startServer(addresses[0], "--appendonly", "yes", "--appendfsync", "always")
}
