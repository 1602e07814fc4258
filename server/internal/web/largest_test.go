package web

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
)

func TestTheLargestKeysCountTheirElementsAndNeedRights(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	for i := range 50 {
		b.set(fmt.Sprintf("s%02d", i), strings.Repeat("x", 100*i))
		b.command("rpush", "@db3:list", strings.Repeat("x", 1000))
	}
	list := get[largestList](b, "/keys/largest")
	if len(list.Keys) != shownLargest || list.Scanned != 1 {
		t.Fatalf("got %+v, want %d keys of the whole cluster", list, shownLargest)
	}
	if k := list.Keys[0]; k.raw() != "list" || k.DB != 3 || k.Type != "list" || k.Memory < 50_000 {
		t.Errorf("the largest key is %+v, want the list of 50 kB in database 3", k)
	}
	for rank, k := range list.Keys[1:] {
		if i := 49 - rank; k.raw() != fmt.Sprint("s", i) || k.Type != "string" || k.Memory != int64(3+100*i) {
			t.Errorf("got %+v, want the string s%d", k, i)
		}
	}
	users := access.NewDirectory()
	users.Set([]access.Account{{Name: "ann", Rights: access.Rights{May: access.Scan, Grants: []access.Grant{{Prefix: "s01", Read: true}}}}})
	b.user = users.Recognized(users.Anybody(), func() string { return "ann" })
	if keys := get[largestList](b, "/keys/largest").Keys; len(keys) != 1 || keys[0].raw() != "s01" {
		t.Errorf("a reader of s01 sees %+v", keys)
	}
}
