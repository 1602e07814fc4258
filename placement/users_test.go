package placement

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func TestTheLimitsOfUsers(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		level         uint64
		users, prefix int
	}{{op.Tenants - 1, 1000, 1024}, {op.Tenants, 10_000, 100}, {op.Tenants, 4688, 1024}} {
		var users []access.Account
		for i := range tt.users + 1 {
			users = append(users, access.Account{
				Name: fmt.Sprintf("u%05d", tt.users-i), Secrets: []access.Secret{{Hash: make([]byte, 32), Salt: make([]byte, 16)}},
				Rights: access.Rights{May: access.Admin, Grants: []access.Grant{{Prefix: strings.Repeat("k", tt.prefix), Read: true, Write: true}}},
			})
		}
		m, _, err := Map{FeatureLevel: tt.level}.WithPrivate(Private{Users: users[1:]}, 0)
		if size := len(op.EncodeDetail(m.Configuration())); err != nil || size > clusterop.MaxConfig {
			t.Fatalf("%+v: %v, with %d bytes in a backup", tt, err, size)
		}
		if _, err := m.WithUser(users[1], true); err != nil {
			t.Errorf("%+v: a change: %v", tt, err)
		}
		if _, err := m.WithUser(users[0], true); err == nil {
			t.Errorf("%+v: one more user is taken", tt)
		}
	}
}
