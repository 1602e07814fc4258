package migrate

import (
	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/internal/dump"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/tree"
)

// The size of a collection depends much on the length of its elements. So this file builds the pages, and counts their bytes.

const (
	rootHead = 9  // bytes in front of a collection's tree
	pageKey  = 24 // bytes, at most
)

// cost returns how many bytes of max-bytes a part takes. The parts of a large key are built apart, so their sum is an estimate.
func cost(p *rdb.Part) int64 {
	key := database.Key(p.DB, p.Key)
	if p.Type == rdb.String {
		return lru.Cost(len(key), len(p.Value))
	}
	pages := pageMap{}
	built := tree.New(pages)
	for _, o := range dump.Commands(key, p) {
		verb := collection.Find(o.Name)
		call := &collection.Call{Tree: built, Type: verb.Type, LikeRedis: true, DensePages: true, Routine: true, Compact: true, AnyLayout: true}
		verb.Do(call, o.Args)
	}
	size := lru.Cost(len(key), rootHead+len(built.AppendTo(nil)))
	for _, page := range pages {
		size += lru.Cost(pageKey, len(page))
	}
	appends := p.Type == rdb.List || p.Type == rdb.Stream
	if (p.From > 0 || p.More) && !appends {
		size += size / 6 // parts that are merged leave their pages less full
	}
	return size
}

// pageMap keeps the pages of a tree in memory.
type pageMap map[uint64][]byte

func (m pageMap) Page(number uint64) []byte          { return m[number] }
func (m pageMap) SetPage(number uint64, page []byte) { m[number] = page }
func (m pageMap) RemovePage(number uint64)           { delete(m, number) }
