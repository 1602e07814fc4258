package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

// This file stores the data that rows need before they measure.

const (
	fillConnections = 4
	fillAtOnce      = 2000 // elements that a connection has in flight
)

// filling describes commands that store numbered elements.
type filling struct {
	command []string // the words before the elements
	each    int      // elements in a command
	element func(n int) []string
}

// numbered writes n as redis-benchmark writes __rand_int__.
func numbered(prefix string, n int) string { return fmt.Sprintf("%s:%012d", prefix, n) }

func stringKeys() filling {
	value := strings.Repeat("v", valueSize)
	return filling{[]string{"SET"}, 1, func(n int) []string { return []string{numbered("key", n), value} }}
}

// randomStrings have values that no snapshot or backup can compress.
func randomStrings(size int) filling {
	return filling{[]string{"SET"}, 1, func(n int) []string { return []string{numbered("key", n), randomValue(size)} }}
}

func randomValue(size int) string {
	value := make([]byte, size)
	_, _ = rand.Read(value) // it never fails
	return string(value)
}

func hashFields(key string) filling {
	value := strings.Repeat("v", valueSize)
	return filling{[]string{"HSET", key}, 100, func(n int) []string { return []string{numbered("element", n), value} }}
}

func listElements(key string) filling {
	value := strings.Repeat("v", valueSize)
	return filling{[]string{"RPUSH", key}, 100, func(int) []string { return []string{value} }}
}

func zsetMembers(key string) filling {
	return filling{[]string{"ZADD", key}, 100, func(n int) []string { return []string{strconv.Itoa(n), numbered("element", n)} }}
}

// encode returns the commands for the elements from first up to end, and their number.
func (f filling) encode(first, end int) (b []byte, commands int) {
	for ; first < end; first += f.each {
		words := slices.Clone(f.command)
		for n := first; n < min(first+f.each, end); n++ {
			words = append(words, f.element(n)...)
		}
		b = resp.AppendCommand(b, words...)
		commands++
	}
	return b, commands
}

// fill stores the elements from first up to end.
func (c *cluster) fill(ctx context.Context, first, end int, f filling) error {
	return c.fillDatabase(ctx, 0, first, end, f)
}

func (c *cluster) fillDatabase(ctx context.Context, database, first, end int, f filling) error {
	ctx, cancel := context.WithTimeout(ctx, loadSlack+time.Duration(end-first)*100*time.Microsecond)
	defer cancel() // closes the connections
	var all sync.WaitGroup
	failed := make([]error, fillConnections)
	for i := range fillConnections {
		all.Go(func() {
			conn, err := c.dialWriter(ctx)
			if err == nil && database != 0 {
				err = conn.exchange(resp.Command("SELECT", strconv.Itoa(database)), 1)
			}
			for n := first + i*fillAtOnce; n < end && err == nil; n += fillConnections * fillAtOnce {
				err = conn.exchange(f.encode(n, min(n+fillAtOnce, end)))
			}
			failed[i] = err
		})
	}
	all.Wait()
	return cmp.Or(failed...)
}

// formRoomy starts a cluster that evicts nothing.
func (l *lab) formRoomy(ctx context.Context, nodes, groups int, flags ...string) (*cluster, error) {
	c, err := l.formNodes(ctx, nodes, groups, flags...)
	if err != nil {
		return nil, err
	}
	return c, c.tell(ctx, "cluster", "config", "set", "max-bytes", "16GiB")
}

func startRoomy(ctx context.Context, l *lab) (*cluster, error) {
	return l.formRoomy(ctx, 3, defaultGroups)
}

// startFilled starts a cluster with scale times -entries records of 1 KiB.
func startFilled(groups, scale int) starter {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		c, err := l.formRoomy(ctx, 3, groups)
		if err != nil {
			return nil, err
		}
		_, err = c.load(ctx, time.Second, 0, append(records(scale*l.entries), "--op", "get", "--read", "local")...) // it puts the keys first
		return c, err
	}
}

func records(n int) []string {
	return []string{"--keys", strconv.Itoa(n), "--value-size", elasticValue}
}
