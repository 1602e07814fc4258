package exec

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestARefusedStringNamesWhatRaisesTheLimit(t *testing.T) {
	set := op.Set{Key: []byte("k"), Value: make([]byte, op.MaxValueLimit+1)}
	const want = "1048576 (setting max-value-bytes)"
	tx := &Tx{limits: op.Limits{MaxValue: 1 << 20, Features: op.NewestFeatures}}
	if err := (&Strings{tx: tx}).check(set); err == nil || !strings.HasSuffix(err.Message, want) {
		t.Errorf("%v; want the limit %s", err, want)
	}
}
