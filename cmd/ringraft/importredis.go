package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	"github.com/ringraft/ringraft/internal/migrate"
)

// redisHead is how many bytes show whether a file is one of Redis.
const redisHead = 4 << 10

// importMemory is the soft limit of an import's memory, in bytes.
const importMemory = 144 << 20

// peekRedis returns the beginning of a file of Redis, or nil for another one. A pipe of JSON is not held up.
func peekRedis(file *bufio.Reader) []byte {
	if first, _ := file.Peek(1); len(first) == 0 || first[0] == '{' { // an error comes again
		return nil
	}
	if head, _ := file.Peek(redisHead); migrate.Recognizes(head) {
		return bytes.Clone(head)
	}
	return nil
}

func importRedis(ctx context.Context, cmd *command, im migrate.Import) error {
	im.Replace, im.Merge = cmd.c.Bool("replace"), cmd.c.Bool("merge")
	switch {
	case im.Replace && im.Merge:
		return usagef("--replace deletes the cluster's keys, and --merge keeps them; choose one")
	case cmd.c.IsSet("skip"):
		return usagef("--skip is not for Redis files; repeat the command without it")
	}
	cluster, err := migrationCluster(ctx, cmd)
	if err != nil {
		return err
	}
	// The import makes much garbage and keeps little, so the default would collect all the time.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(min(importMemory, debug.SetMemoryLimit(-1))))
	size := int64(0)
	for _, path := range im.Paths {
		if stat, err := os.Stat(path); err == nil { // else the import says why
			size += stat.Size()
		}
	}
	bar := cmd.newProgress(cmp.Or(size, -1), "importing", true)
	im.Progress = func(phase string) io.Writer {
		bar.Reset()
		bar.Describe(phase)
		return bar
	}
	counts, err := im.Run(ctx, cluster)
	_ = bar.Finish()
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted; to continue, repeat the command")
	case err != nil:
		return err
	}
	return cmd.show(counts, fmt.Sprintf("%d keys stored, %d had expired, %d commands replayed", counts.Keys, counts.Expired, counts.Commands))
}
