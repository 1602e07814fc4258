package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
)

// This file writes strings in pages, flushes, and the images of an undo.

// fillPartsAndFlushes writes strings in pages, edits, absolute deadlines, transient keys and a flush.
func (c *cluster) fillPartsAndFlushes(name string) {
	conn := c.dial("n2")
	defer conn.Close()
	conn.do("SETBIT", name+"sparse", "2000000", "1")
	conn.do("EVAL", "redis.call('SETBIT', KEYS[1], 7, 1) return redis.call('APPEND', KEYS[1], 'end')", "1", name+"sparse")
	conn.do("SET", name+"edited", strings.Repeat("text", 2000))
	conn.do("EVAL", "redis.call('SETRANGE', KEYS[1], 4, 'a') return redis.call('SETRANGE', KEYS[1], 7000, 'b')", "1", name+"edited")
	conn.do("SET", name+"absolute", "later", "PXAT", fmt.Sprint(time.Now().Add(century/2).UnixMilli()))
	conn.do("EVAL", "redis.call('SET', KEYS[1], 1) return redis.call('DEL', KEYS[1])", "1", name+"transient")
	conn.do("SADD", name+"integers", "1", "-20", "300000")
	conn.do("SELECT", "2")
	conn.do("EVAL", "for i = 1, 1500 do redis.call('SET', KEYS[1] .. i, '') end", "1", name)
	conn.do("FLUSHDB")
}

// fillUndone writes as an undo does: a small key at once, and a large one in pieces.
func (c *cluster) fillUndone(ctx context.Context, name string) {
	small := []byte(name + "undone")
	large := []byte(name + "uploaded")
	image := op.ImageOf(op.Loose{}, small, op.Record{Value: []byte("as before")})
	must(direct.Of(c.client).Ask(ctx, op.Replace{Key: small, Image: image}, client.Fresh))
	must(direct.Of(c.client).Ask(ctx, op.Upload{Key: large, Piece: image}, client.Fresh))
	must(direct.Of(c.client).Ask(ctx, op.Replace{Key: large, Pieces: 1, Sum: xxhash.Sum64(image)}, client.Fresh))
}
