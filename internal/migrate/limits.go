package migrate

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// checkPart returns why a cluster with the setting max-value-bytes cannot store a part, or nil.
func checkPart(p *rdb.Part, maxValue int) error {
	longest := len(p.Value)
	for i := range p.Elements {
		longest = max(longest, len(p.Elements[i].Name), len(p.Elements[i].Value))
	}
	for i := range p.Entries {
		longest = max(longest, (&rdb.Part{Entries: p.Entries[i : i+1]}).Size())
	}
	var why string
	switch {
	case p.DB >= database.Count:
		why = fmt.Sprintf("Ringraft has databases 0 to %d; move such keys at the source", database.Count-1)
	case len(database.Key(p.DB, p.Key)) > op.MaxKey:
		why = fmt.Sprintf("its name has %d bytes, and the limit is %d; rename it at the source", len(p.Key), op.MaxKey)
	case longest > op.MaxValueLimit:
		why = fmt.Sprintf("it has a value of %d bytes, and the limit is %d; divide or delete it at the source", longest, op.MaxValueLimit)
	case longest > maxValue:
		why = fmt.Sprintf("it has a value of %d bytes, and the limit is %d; run ringraft cluster config set max-value-bytes 16MiB", longest, maxValue)
	case p.DB == 0 && keyOf(string(p.Key)).DB != 0:
		why = "Ringraft uses its prefix for another database; rename it at the source"
	default:
		return nil
	}
	return fmt.Errorf("%v: %s", Key{p.DB, string(p.Key)}, why)
}

// cost returns about how many bytes of max-bytes a part takes.
func cost(p *rdb.Part) int64 {
	const perElement = 12 // its position or hash, and two lengths
	size := p.Size() + perElement*p.Len()
	switch p.Type {
	case rdb.Sorted: // it has each member by name and by score
		size = 2*size + 8*p.Len()
	case rdb.Stream:
		size += perElement * p.Len()
	}
	return lru.Cost(len(p.Key), size)
}
