package migrate

import (
	"context"
	"fmt"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// This file measures a large collection of Redis in pages, because DUMP would block the server.

const pageElements = 500

// pagedValue has the elements of a key, without scores, deadlines and consumer groups. Entries are numbered instead of having their ids.
func (k *keyspace) pagedValue(ctx context.Context, key Key, kind rdb.Type) value {
	return func(visit rdb.Visitor) error {
		for cursor, from := "0", 0; ; {
			p := &rdb.Part{DB: key.DB, Key: []byte(key.Name), Type: kind, From: from}
			var err error
			switch kind {
			case rdb.List:
				err = k.readListPage(ctx, p)
			case rdb.Stream:
				cursor, err = k.readStreamPage(ctx, p, cursor)
			default:
				cursor, err = k.readScanPage(ctx, p, cursor)
			}
			if err != nil {
				return fmt.Errorf("%v: %w", key, err)
			}
			if err := visit(p); err != nil || !p.More {
				return err
			}
			from += p.Len()
		}
	}
}

func (k *keyspace) readListPage(ctx context.Context, p *rdb.Part) error {
	names, err := redis.ByteSlices(k.do(ctx, p.DB, "LRANGE", p.Key, p.From, p.From+pageElements-1))
	for _, name := range names {
		p.Elements = append(p.Elements, rdb.Element{Name: name})
	}
	p.More = len(names) == pageElements
	return err
}

func (k *keyspace) readScanPage(ctx context.Context, p *rdb.Part, cursor string) (next string, err error) {
	name := map[rdb.Type]string{rdb.Hash: "HSCAN", rdb.Set: "SSCAN", rdb.Sorted: "ZSCAN"}[p.Type]
	reply, err := redis.Values(k.do(ctx, p.DB, name, p.Key, cursor, "COUNT", pageElements))
	if err != nil {
		return "", err
	}
	var texts [][]byte
	if _, err := redis.Scan(reply, &next, &texts); err != nil {
		return "", err
	}
	for i, text := range texts {
		if p.Type == rdb.Set || i%2 == 0 {
			p.Elements = append(p.Elements, rdb.Element{Name: text})
		} else if p.Type == rdb.Hash {
			p.Elements[i/2].Value = text
		}
	}
	p.More = next != "0"
	return next, nil
}

// readStreamPage asks for one entry more than it returns. The next page begins with that one.
func (k *keyspace) readStreamPage(ctx context.Context, p *rdb.Part, first string) (next string, err error) {
	entries, err := redis.Values(k.do(ctx, p.DB, "XRANGE", p.Key, first, "+", "COUNT", pageElements+1))
	for _, entry := range entries {
		pair, _ := entry.([]any) // Scan refuses anything else
		var fields [][]byte
		if _, err := redis.Scan(pair, &next, &fields); err != nil {
			return "", err
		}
		p.More = len(p.Entries) == pageElements
		if !p.More {
			p.Entries = append(p.Entries, rdb.Entry{ID: rdb.ID{Ms: uint64(1 + len(p.Entries))}, Fields: fields})
		}
	}
	return next, err
}
