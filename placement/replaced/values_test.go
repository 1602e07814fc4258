package replaced

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
)

func TestManyChangesDisplaceNoPasswordOfTheDefaultUser(t *testing.T) {
	var values Values
	revoke := func(user string) {
		before := access.Account{Name: user, Secrets: []access.Secret{{Hash: fmt.Append(nil, values.Last())}}}
		values = values.WithUser(user, before, access.Account{Name: user}, true)
	}
	revoke(DefaultUser)
	for range 2 * maxPerName {
		revoke("busy")
	}
	if len(values) != maxPerName+1 {
		t.Errorf("got %d values of two users, want %d", len(values), maxPerName+1)
	}
	for i := range maxValues {
		revoke(fmt.Sprint("user", i))
	}
	if len(values) != maxValues || values[0].User != DefaultUser {
		t.Errorf("got %d values from %+v on, want %d from the default user on", len(values), values[0], maxValues)
	}
}
