package migrate

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/server/resp/script"
)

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

// operandLimit is the size of the largest collection that some commands take. See docs/reference/limits.md.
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
