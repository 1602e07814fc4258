package formation

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/storage"
)

// TestIncarnationsAreToldToMembersOnly: whoever knows them can pose as a member.
func TestIncarnationsAreToldToMembersOnly(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	ms := &Membership{
		Store: store, Flags: Flags{Node: "n1", Peer: "n1:2", Init: map[string]string{"n1": "n1:2", "n2": "n2:2"}},
		Map: func() *placement.Map { return new(placement.Map) },
	}
	own := store.Identity().Incarnation
	expect := func(from peercall.Sender, told bool, refusal string) {
		t.Helper()
		g := ms.Greet(from, Greeting{})
		if (g.Incarnation != "") != told || (g.Members != nil) != (told && store.Identity().Cluster != "") || !strings.Contains(g.Refusal, refusal) || g.Refusal != "" && refusal == "" {
			t.Errorf("%+v is told %+v", from, g)
		}
	}
	expect(peercall.Sender{Node: "n2", Incarnation: "b"}, true, "")
	expect(peercall.Sender{Node: "n3", Incarnation: "c"}, false, "")
	if err := store.Form("c", map[string]string{"n1": own, "n2": "b"}); err != nil {
		t.Fatal(err)
	}
	expect(peercall.Sender{Node: "n2", Incarnation: "b"}, true, "")
	expect(peercall.Sender{Node: "n2", Incarnation: "wiped"}, false, "must not come back under its old id")
	expect(peercall.Sender{Node: "n3", Incarnation: "c"}, false, "is no member")
}
