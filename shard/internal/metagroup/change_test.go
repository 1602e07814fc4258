package metagroup

import (
	"context"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

func TestChangeThatMayHaveHappenedIsNeitherRefusedNorDoubled(t *testing.T) {
	t.Parallel()
	secret := meta.Command{User: &access.Account{Name: "ann", Secrets: make([]access.Secret, 1)}}
	for name, c := range map[string]struct {
		command           meta.Command
		first, then, want op.Kind
	}{
		"the repeat is done":              {meta.Command{Groups: 8}, op.KindUnknown, 0, 0},
		"the repeat finds no leader":      {meta.Command{Groups: 8}, op.KindUnknown, op.KindUnavailable, op.KindUnknown},
		"the repeat finds no user":        {meta.Command{LoseUser: "ann"}, op.KindUnknown, op.KindInvalid, op.KindUnknown},
		"all tries are refused":           {meta.Command{LoseUser: "ann"}, op.KindUnavailable, op.KindInvalid, op.KindInvalid},
		"a secret may have been added":    {secret, op.KindUnknown, 0, op.KindUnknown},
		"a secret has not been added yet": {secret, op.KindUnavailable, 0, 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			next := c.first
			got := repeatChange(t.Context(), c.command, func(context.Context, meta.Command) (p meta.Result) {
				p.Kind, next = next, c.then
				return p
			})
			if got.Kind != c.want {
				t.Errorf("%s: kind %v, want %v", name, got.Kind, c.want)
			}
		})
	}
}
