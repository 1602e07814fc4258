package main

import (
	"context"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	bytesOfEach  = "bytes each"
	memorySettle = 8 * time.Second // a quiet node returns its garbage after 5 s
)

// startSingle starts one node. Each replica needs the same memory, so more nodes would only take longer.
func startSingle(ctx context.Context, l *lab) (*cluster, error) {
	return l.formRoomy(ctx, 1, defaultGroups)
}

func elementSizes() []measure {
	element := func(n int) []string { return []string{"element:" + strconv.Itoa(n)} }
	user := func(n int) []string {
		id := strconv.Itoa(n)
		return []string{"user:" + id, "name", "name " + id, "mail", id + "@example.com", "city", "Berlin", "age", "42", "visits", id}
	}
	return []measure{
		marginalSize("element of a list", 4, filling{[]string{"RPUSH", "{large}:list"}, 100, element}),
		marginalSize("entry of a stream", 1, filling{[]string{"XADD", "{large}:stream", "*", "event"}, 1, element}),
		marginalSize("hash of five fields", 0.5, filling{[]string{"HSET"}, 1, user}),
	}
}

// marginalSize stores scale times -entries elements twice, and measures how much the process grows the second time. The first time
// fills the buffers of fixed size.
func marginalSize(name string, scale float64, f filling) measure {
	return measure{name, []string{bytesOfEach}, func(ctx context.Context, c *cluster) ([]reading, error) {
		n := int(scale * float64(c.lab.entries))
		var resident [2]int64
		for step := range resident {
			if err := c.fill(ctx, step*n, (step+1)*n, f); err != nil {
				return nil, err
			}
			if c.lab.system != redis && c.lab.system != valkey {
				tasks.Pause(ctx, memorySettle)
			}
			u, err := c.usage()
			if err != nil {
				return nil, err
			}
			resident[step] = u.rss
		}
		return []reading{{unit: bytesOfEach, value: float64(resident[1]-resident[0]) / float64(n)}}, ctx.Err()
	}}
}
