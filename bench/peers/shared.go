package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// One connection for all callers of a program, as most programs have. Its commands arrive in pipelines.

const (
	sharedKeys  = 10_000
	sharedValue = "v0123456789012345678901234567890"
	largeValue  = 500_000

	fewWrites   = "64 callers, 10 % writes"
	oneCounter  = "1,000 INCR of one key"
	pairsOfKeys = "300 pairs of SET and GET"
	elsewhere   = "GET at another node, right after SET"
)

// pipeline is commands that are sent together. next returns them and their number.
type pipeline struct {
	name string
	next func() (commands []byte, n int)
}

func pipelines() []pipeline {
	increments := bytes.Repeat(encode("INCR", "counter"), 1000)
	return []pipeline{
		{fewWrites, func() (b []byte, n int) { return callersAtOnce(64, 10) }},
		{"64 callers, 50 % writes", func() (b []byte, n int) { return callersAtOnce(64, 50) }},
		{oneCounter, func() (b []byte, n int) { return increments, 1000 }},
		{pairsOfKeys, pairsOfOneKey},
	}
}

func callersAtOnce(callers, writes int) (b []byte, n int) {
	for range callers {
		key := "key:" + strconv.Itoa(rand.IntN(sharedKeys))
		if rand.IntN(100) < writes {
			b = append(b, encode("SET", key, sharedValue)...)
		} else {
			b = append(b, encode("GET", key)...)
		}
	}
	return b, callers
}

func pairsOfOneKey() (b []byte, n int) {
	const pairs = 300
	for range pairs {
		key := "key:" + strconv.Itoa(rand.IntN(sharedKeys))
		b = append(append(b, encode("SET", key, sharedValue)...), encode("GET", key)...)
	}
	return b, 2 * pairs
}

// singles are commands that are sent one by one, with one that prepares them. All keys are in one group, so the way to its
// leader is the same.
func singles() []struct{ name, prepare, command string } {
	return []struct{ name, prepare, command string }{
		{"SET", "", "SET single v"},
		{"SET NX of a key that exists", "SET {single}taken v", "SET {single}taken v NX"},
		{"DEL of a missing key", "", "DEL {single}missing"},
		{"a byte appended to 500 KB", "SETRANGE {single}large " + strconv.Itoa(largeValue) + " x", "APPEND {single}large x"},
	}
}

func sharedConnection() (list []measure) {
	for _, p := range pipelines() {
		list = append(list, measure{p.name, []string{opsPerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
			return c.measureShared(ctx, opsPerS, "", p.next)
		}})
	}
	for _, s := range singles() {
		command := encode(strings.Fields(s.command)...)
		list = append(list, measure{s.name, []string{p50}, func(ctx context.Context, c *cluster) ([]reading, error) {
			return c.measureShared(ctx, p50, s.prepare, func() ([]byte, int) { return command, 1 })
		}})
	}
	return list
}

// readElsewhere writes at one node, and then reads the value at another one. It measures the reads.
func readElsewhere(ctx context.Context, c *cluster) ([]reading, error) {
	here, err := c.dial(ctx, c.resp[0])
	if err != nil {
		return nil, err
	}
	defer here.Close()
	there, err := c.dial(ctx, c.resp[1])
	if err != nil {
		return nil, err
	}
	defer there.Close()
	meanwhile := watchBusy()
	var times []float64
	begin := time.Now()
	for i := 0; time.Since(begin) < warmup+c.lab.duration; i++ {
		key, value := "key:"+strconv.Itoa(i%sharedKeys), strconv.Itoa(i)
		if _, err := here.exchange(encode("SET", key, value), 1); err != nil {
			return nil, err
		}
		sent := time.Now()
		answer, err := there.exchange(encode("GET", key), 1)
		if err != nil {
			return nil, err
		}
		if answer != value {
			return nil, fmt.Errorf("%s is %q at another node, after %q was acknowledged", key, answer, value)
		}
		times = append(times, time.Since(sent).Seconds()*1000)
	}
	b := meanwhile()
	return []reading{{p50, median(times), b}}, nil
}

// measureShared sends pipelines over one connection, each after the answers to the last one.
func (c *cluster) measureShared(ctx context.Context, unit, prepare string, next func() ([]byte, int)) ([]reading, error) {
	conn, err := c.dial(ctx, c.respAddresses()[0])
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if prepare != "" {
		if _, err := conn.exchange(encode(strings.Fields(prepare)...), 1); err != nil {
			return nil, err
		}
	}
	var w watch
	var times []float64
	var start time.Time
	done := 0
	for begin := time.Now(); time.Since(begin) < warmup+c.lab.duration; {
		if start.IsZero() && time.Since(begin) > warmup {
			start = time.Now()
			w.look()
		}
		sent := time.Now()
		commands, n := next()
		if _, err := conn.exchange(commands, n); err != nil {
			return nil, errors.Join(err, ctx.Err())
		}
		if !start.IsZero() {
			done += n
			times = append(times, time.Since(sent).Seconds()*1000)
		}
	}
	took := time.Since(start)
	w.look()
	value := median(times)
	if unit == opsPerS {
		value = float64(done) / took.Seconds()
	}
	return []reading{{unit, value, w.last(took)}}, nil
}
