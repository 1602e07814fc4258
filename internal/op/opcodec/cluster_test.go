package opcodec

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestLongUsersAreRefusedBeforeTheyAreDecoded: a grant takes 24 bytes of memory, and an empty one a single byte of the request.
func TestLongUsersAreRefusedBeforeTheyAreDecoded(t *testing.T) {
	t.Parallel()
	const maxAccount = 128 << 10 // bytes
	largest := access.Account{Name: strings.Repeat("n", 64), Secrets: []access.Secret{access.KeepSecret("a long password"), access.KeepSecret("another password")}}
	for range access.MaxGrants {
		largest.Grants = append(largest.Grants, access.Grant{Prefix: strings.Repeat("p", 1024), Read: true, Write: true})
	}
	if err := largest.Check(); err != nil {
		t.Fatal(err)
	}
	if _, err := DecodeRequest((&op.Request{Op: clusterop.SetUser{Account: largest}}).AppendTo(nil)); err != nil {
		t.Errorf("the largest user: %v", err)
	}
	largest.Grants = make([]access.Grant, maxAccount)
	if _, err := DecodeRequest((&op.Request{Op: clusterop.SetUser{Account: largest}}).AppendTo(nil)); err == nil || !strings.Contains(err.Error(), "the limit is") {
		t.Errorf("a user with %d prefixes: %v", maxAccount, err)
	}
}
