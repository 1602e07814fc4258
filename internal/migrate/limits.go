package migrate

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp"
	"github.com/ringraft/ringraft/transport/resp/script"
)

// checkPart returns why a cluster cannot store a part, or nil.
func checkPart(p *rdb.Part, limits op.Limits) error {
	if p.Type == rdb.Library { // see checkLibraries
		return nil
	}
	longest := longestValue(p, limits)
	highest := op.Limits{MaxValue: op.MaxValueLimit}
	key := database.Key(p.DB, p.Key)
	var why string
	switch {
	case p.DB >= database.Count:
		why = fmt.Sprintf("Ringraft has databases 0 to %d; move such keys at the source", database.Count-1)
	case highest.CheckKey(key) != nil:
		why = fmt.Sprintf("its name has %d bytes, and the limit is %d; rename it at the source", len(p.Key), highest.MaxKey())
	case limits.CheckKey(key) != nil:
		why = fmt.Sprintf("its name has %d bytes, and the limit is %d; run ringraft cluster upgrade", len(p.Key), limits.MaxKey())
	case longestValue(p, highest) > valueLimit(p, highest):
		why = fmt.Sprintf("it has a value of %d bytes, and the limit is %d; divide or delete it at the source", longest, valueLimit(p, highest))
	case longest > valueLimit(p, limits) && limits.MaxValue < op.MaxValueLimit:
		why = fmt.Sprintf("it has a value of %d bytes, and the limit is %d; run ringraft cluster config set max-value-bytes 16MiB", longest, limits.MaxValue)
	case longest > valueLimit(p, limits):
		why = fmt.Sprintf("it has a value of %d bytes, and the limit is %d; run ringraft cluster upgrade", longest, valueLimit(p, limits))
	case p.DB == 0 && keyOf(string(p.Key)).DB != 0:
		why = "Ringraft uses its prefix for another database; rename it at the source"
	case op.CheckClientKey(key) != nil:
		why = "Ringraft reserves its prefix; rename it at the source"
	default:
		return nil
	}
	return fmt.Errorf("%v: %s", Key{p.DB, string(p.Key)}, why)
}

// valueLimit returns the length of the longest string or element, whichever a part has.
func valueLimit(p *rdb.Part, limits op.Limits) int {
	if p.Type == rdb.String {
		return limits.MaxString()
	}
	return limits.MaxElement()
}

// longestValue returns the greatest length in a part that valueLimit bounds.
func longestValue(p *rdb.Part, limits op.Limits) int {
	longest := len(p.Value)
	for i := range p.Elements {
		e := &p.Elements[i]
		longest = max(longest, len(e.Name), len(e.Value))
		if len(e.Name) > collection.MaxName {
			longest = max(longest, len(e.Name)+len(e.Value))
		}
	}
	for i := range p.Entries {
		size := (&rdb.Part{Entries: p.Entries[i : i+1]}).Size()
		if size > collection.MaxLongEntry || !limits.TakesLongValues() {
			longest = max(longest, size)
		}
		for _, field := range p.Entries[i].Fields {
			longest = max(longest, len(field))
		}
	}
	return longest
}

// checkLibraries compiles libraries as a node does, and returns why a cluster with the setting max-value-bytes would refuse them.
func checkLibraries(ctx context.Context, texts []string, maxValue int) (problems []error) {
	if len(texts) == 0 {
		return nil
	}
	pool := script.NewPool()
	for _, text := range texts {
		if _, err := pool.Load(ctx, text); err != nil {
			header, _, _ := strings.Cut(text, "\n")
			problems = append(problems, fmt.Errorf("the library %.60q does not load: %.300q", header, err))
		}
	}
	if size := len(op.EncodeDetail(texts)); size > maxValue {
		problems = append(problems, fmt.Errorf("the libraries have %d bytes together, and the limit is %d (max-value-bytes)", size, maxValue))
	}
	return problems
}

// supportedCommands returns the names of Ringraft's commands, such as GET and CLIENT|LIST.
func supportedCommands() map[string]bool {
	names := map[string]bool{}
	for _, name := range resp.Commands() {
		names[strings.ToUpper(name)] = true
	}
	return names
}

// operandLimit is the size of the largest collection that some commands take. See docs/redis.md.
type operandLimit struct {
	commands string
	kinds    []rdb.Type
	bytes    int64
	strings  int64 // a member with its score is two
}

func operandLimits() []operandLimit {
	const readStrings = 2 << 20
	return []operandLimit{
		{"sunionstore sinterstore sdiffstore", []rdb.Type{rdb.Set}, op.MaxTxnBytes, readStrings},
		{"zunionstore zinterstore zdiffstore zrangestore", []rdb.Type{rdb.Set, rdb.Sorted}, op.MaxTxnBytes, readStrings},
		{"sort", []rdb.Type{rdb.List, rdb.Set, rdb.Sorted}, op.MaxTxnBytes, readStrings},
		{"rename renamenx copy move", []rdb.Type{rdb.List, rdb.Set, rdb.Sorted, rdb.Hash, rdb.Stream}, op.MaxStagedBytes, math.MaxInt64},
	}
}
