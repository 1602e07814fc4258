package transfer

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

func TestOneCommandSetsAllDeadlinesWithinTheLimit(t *testing.T) {
	t.Parallel()
	hash := rdb.Part{Type: rdb.Hash}
	for i, deadline := range []int64{0, 5000, 1000, 253402300799000, 6000} {
		hash.Elements = append(hash.Elements, rdb.Element{Name: fmt.Append(nil, "f", i), Value: []byte("v"), Deadline: deadline})
	}
	got := ""
	for _, command := range Commands([]byte("h"), &hash, 1000) {
		got += fmt.Sprintf("%s %s; ", command.Name, command.Args)
	}
	want := fmt.Sprintf("hset [f0 v f1 v f2 v f3 v f4 v]; hash|end [5000 f1 %d f3 6000 f4]; hdel [f2]; ", collection.MaxFieldEnd)
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
