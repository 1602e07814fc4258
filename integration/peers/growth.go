package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
)

// The cost of growth: the same load with little and with much data, or with few and many connections.

const (
	slowdown         = "time, large ÷ small"
	ofSmall, ofLarge = "small: ", "large: "
	smallCollection  = 1000 // elements
	keyFactor        = 10
)

// growth lets two loads take turns, -runs times. sizes returns them for the flag -entries.
func growth(name string, sizes func(entries int) (small, large benchmark)) measure {
	units := []string{slowdown}
	for _, unit := range []string{opsPerS, leaderCPU, followerCPU} {
		units = append(units, ofSmall+unit, ofLarge+unit)
	}
	return measure{name, units, func(ctx context.Context, c *cluster) (all []reading, err error) {
		small, large := sizes(c.lab.entries)
		for range c.lab.runs {
			before, err := small.run(ctx, c, c.lab.duration)
			if err != nil {
				return nil, err
			}
			after, err := large.run(ctx, cmp.Or(c.larger, c), c.lab.duration)
			if err != nil {
				return nil, err
			}
			all = append(all, reading{unit: slowdown, value: before[0].value / after[0].value})
			for i, r := range before {
				all = append(all, reading{ofSmall + r.unit, r.value, r.busy}, reading{ofLarge + r.unit, after[i].value, after[i].busy})
			}
		}
		return all, nil
	}}
}

func startTwoSizes(ctx context.Context, l *lab) (*cluster, error) {
	c, err := startRoomy(ctx, l)
	if err != nil {
		return nil, err
	}
	if c.larger, err = startRoomy(ctx, l); err != nil {
		return nil, err
	}
	err = errors.Join(c.larger.fill(ctx, 0, keyFactor*l.entries, stringKeys()), c.fill(ctx, 0, l.entries, stringKeys()))
	return c, errors.Join(err, c.larger.snapshotsWritten(ctx), c.larger.await(ctx, c.larger.inPlace), c.await(ctx, c.inPlace))
}

func keyGrowth() []measure {
	of := func(name string, b benchmark) measure {
		return growth("keys: "+name, func(entries int) (small, large benchmark) {
			small, large = b, b
			small.keys, large.keys = entries, keyFactor*entries
			return small, large
		})
	}
	return []measure{
		of("GET × 16", benchmark{command: "-t get", connections: 50, pipeline: 16}),
		of("SET", benchmark{command: "-t set", connections: 256, pipeline: 1}),
	}
}

// startCollections stores collections of both sizes. A tag keeps each pair in one group.
func startCollections(ctx context.Context, l *lab) (*cluster, error) {
	c, err := startRoomy(ctx, l)
	if err != nil {
		return nil, err
	}
	return c, errors.Join(
		c.fill(ctx, 0, l.entries, hashFields("{hash}:large")), c.fill(ctx, 0, smallCollection, hashFields("{hash}:small")),
		c.fill(ctx, 0, l.entries, zsetMembers("{zset}:large")), c.fill(ctx, 0, smallCollection, zsetMembers("{zset}:small")),
		c.fill(ctx, 0, keySpace, stringKeys()), c.snapshotsWritten(ctx))
}

// collectionGrowth changes random elements that exist, so the collections keep their sizes.
func collectionGrowth() []measure {
	of := func(name, command string, connections, pipeline int) measure {
		return growth("elements: "+name, func(entries int) (small, large benchmark) {
			return benchmark{command: fmt.Sprintf(command, "small"), connections: connections, pipeline: pipeline, keys: smallCollection},
				benchmark{command: fmt.Sprintf(command, "large"), connections: connections, pipeline: pipeline, keys: entries}
		})
	}
	const random = "__rand_int__"
	return []measure{
		of("HGET × 16", "HGET {hash}:%s element:"+random, 50, 16),
		of("HSET", "HSET {hash}:%s element:"+random+" "+random+strings.Repeat("v", valueSize-len(random)), 256, 1),
		of("ZADD", "ZADD {zset}:%s "+random+" element:"+random, 256, 1),
	}
}

func connectionGrowth() []measure {
	of := func(name, command string) measure {
		return growth("connections: "+name, func(int) (small, large benchmark) {
			return benchmark{command: command, connections: 200, pipeline: 1}, benchmark{command: command, connections: 2000, pipeline: 1}
		})
	}
	return []measure{of("GET", "-t get"), of("SET", "-t set")}
}
