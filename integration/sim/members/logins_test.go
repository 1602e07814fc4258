package members

import (
	"bytes"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func TestSimVerifiersOutliveAllButARestartOfAllNodes(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 3, 1)
		secret := access.KeepSecret("password")
		account := access.Account{Name: "ops", Secrets: []access.Secret{secret}, Rights: access.Rights{May: access.Admin}}
		if bytes.Contains(op.EncodeDetail(account), secret.Verifier) {
			t.Error("an encoded account has its verifier")
		}
		wantVerifiers := func(after string, want bool) {
			t.Helper()
			time.Sleep(100 * time.Millisecond)
			for id, n := range c.Nodes {
				if _, known := n.Node.Users().Verifiers().MatchesDigest(login.Secret(secret), nil); known != want {
					t.Errorf("after %s, %s has the verifier: %v, want %v", after, id, known, want)
				}
			}
		}
		res := c.At("n1", clusterop.SetUser{Account: account}, op.Linearizable)
		if res.Err != nil {
			t.Fatal(res.Err)
		}
		wantVerifiers("the change", true)
		for _, member := range c.Init {
			c.Halt(member.ID)
			c.Restart(member.ID)
			c.WaitReady()
		}
		wantVerifiers("a rolling restart", true)
		for _, member := range c.Init {
			c.Halt(member.ID)
		}
		for _, member := range c.Init {
			c.Restart(member.ID)
		}
		c.WaitReady()
		wantVerifiers("a restart of all nodes", false)
		if _, err := c.Nodes["n2"].Node.Users().LoginFrom(t.Context(), "", "ops", "password"); err != nil {
			t.Fatal(err)
		}
		wantVerifiers("a login", true)
	})
}
