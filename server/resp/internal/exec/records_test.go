package exec

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestARefusedStringNamesWhatRaisesTheLimit(t *testing.T) {
	set := op.Set{Key: []byte("k"), Value: make([]byte, op.MaxValueLimit+1)}
	for want, limits := range map[string]op.Limits{
		"16777216 until you run ringraft cluster upgrade": {MaxValue: op.MaxValueLimit, Features: op.Transfers - 1},
		"1048576 (setting max-value-bytes)":               {MaxValue: 1 << 20, Features: op.Transfers},
	} {
		tx := Tx{limits: limits}
		if err := tx.check(set); err == nil || !strings.HasSuffix(err.Message, want) {
			t.Errorf("%v; want the limit %s", err, want)
		}
	}
}
