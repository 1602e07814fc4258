package main

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
)

// The setting eviction: a client reads keys of skewed popularity, and writes those that it misses. There is room for about 4,000.

const (
	hits          = "% hits"
	evictionKeys  = 400_000
	evictionReads = 200_000 // the first half fills the cache
)

func evicting(policy string) []measure {
	return []measure{{policy, []string{hits}, func(ctx context.Context, c *cluster) ([]reading, error) {
		if err := c.tell(ctx, "cluster", "config", "set", "max-bytes", "4MiB"); err != nil {
			return nil, err
		}
		if err := c.tell(ctx, "cluster", "config", "set", "eviction", policy); err != nil {
			return nil, err
		}
		conn, err := c.dial(ctx, c.resp[0])
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		keys, found := rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.01, 1, evictionKeys), 0
		for done := 0; done < evictionReads; done += readAtOnce {
			missed, err := readAndFill(conn, keys)
			if err != nil {
				return nil, err
			}
			if done >= evictionReads/2 {
				found += readAtOnce - missed
			}
		}
		return []reading{{unit: hits, value: 100 * float64(found) / (evictionReads / 2)}}, nil
	}}}
}

const readAtOnce = 50

// readAndFill reads the next keys, and writes those that are missing.
func readAndFill(conn *respConn, keys *rand.Zipf) (missed int, err error) {
	var gets, sets []byte
	var asked [readAtOnce]string
	for i := range asked {
		asked[i] = strconv.FormatUint(keys.Uint64(), 10)
		gets = append(gets, encode("GET", asked[i])...)
	}
	if _, err := conn.Write(gets); err != nil {
		return 0, err
	}
	for _, key := range asked {
		switch value, err := conn.answer(); {
		case err != nil:
			return 0, err
		case value == "":
			sets, missed = append(sets, encode("SET", key, strings.Repeat("v", 1000))...), missed+1
		}
	}
	_, err = conn.exchange(sets, missed)
	return missed, err
}
