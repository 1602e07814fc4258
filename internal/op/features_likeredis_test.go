package op

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
)

func TestOlderNodesGetNothingOfLevelLikeRedis(t *testing.T) {
	t.Parallel()
	remove := Element{Key: []byte("s"), Name: []byte("xdelex"), Args: bytes.Fields([]byte("ids 1 1-1"))}
	user := SetUser{Account: access.Account{Name: "u", Rights: access.Rights{Commands: []string{"+get"}}}}
	for level := uint64(UserChanges); level <= LikeRedis; level++ {
		l := Limits{MaxValue: DefaultMaxValue, Features: level}
		for _, o := range []Op{remove, user, ChangeUser{SetUser: user}} {
			if err := Check(o, l); (err == nil) != (level == LikeRedis) {
				t.Errorf("%s at level %d: %v", o.Code(), level, err)
			}
		}
		if err := remove.CheckOnPages(l); (err == nil) != (level >= LargeTransactions) {
			t.Errorf("outside the log at level %d: %v", level, err)
		}
	}
}
