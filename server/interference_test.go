package server_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/transport"
)

func loggedIn(t *testing.T, endpoints []string, user, secret string) *client.Client {
	t.Helper()
	cl, err := client.New(t.Context(), client.Config{Endpoints: endpoints, User: user, Secret: secret, DialTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close() })
	return cl
}

// TestNoChangeOfAUserUndoesAnother: each administrator adds a prefix of their own, at the same time.
func TestNoChangeOfAUserUndoesAnother(t *testing.T) {
	t.Parallel()
	cluster, secrets := securedCluster(t)
	const admins = 6
	var read, changing sync.WaitGroup
	read.Add(admins)
	for i := range admins {
		cl := loggedIn(t, cluster.Endpoints()[i%3:][:1], "ops", secrets["ops"])
		allHaveRead := sync.OnceFunc(func() { read.Done(); read.Wait() })
		changing.Go(func() {
			defer allHaveRead()
			if err := direct.Of(cl).ChangeUser(t.Context(), "shop", func(a access.Account) (clusterop.SetUser, error) {
				allHaveRead()
				a.Grants = append(a.Grants, access.Grant{Prefix: fmt.Sprint(i), Read: true})
				return clusterop.SetUser{Account: a}, nil
			}); err != nil {
				t.Error(err)
			}
		})
	}
	changing.Wait()
	all, err := direct.Of(loggedIn(t, cluster.Endpoints(), "ops", secrets["ops"])).Users(t.Context())
	if got := access.Find(all, "shop").Grants; err != nil || len(got) != 1+admins {
		t.Errorf("the prefixes are %v, %v; want %d", got, err, 1+admins)
	}
}

// TestAReaderOfALockCannotFenceOutItsHolder with an invented token. A real token that was handed over works.
func TestAReaderOfALockCannotFenceOutItsHolder(t *testing.T) {
	t.Parallel()
	n, err := server.New(server.Config{Groups: 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	secrets := addUsers(t, n.Native(), access.Account{Name: "reader", Rights: access.Rights{Grants: []access.Grant{
		{Prefix: "lock", Read: true}, {Prefix: "{data}own", Read: true, Write: true}, {Prefix: "{more}own", Read: true, Write: true},
	}}})
	holder := loggedIn(t, []string{n.Native()}, "ops", secrets["ops"])
	grant, err := holder.Acquire(t.Context(), "lock")
	if err != nil {
		t.Fatal(err)
	}
	conn, err := transport.Dial(t.Context(), n.Native(), transport.ConnConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	send := func(o op.Op) op.Result {
		res, err := conn.Do(t.Context(), &op.Request{Op: o})
		if err != nil {
			t.Fatal(err)
		}
		return res
	}
	send(clusterop.Login{Name: "reader", Secret: secrets["reader"]})
	for _, o := range []op.Op{op.Set{Key: []byte("{data}own")}, op.Get{Key: []byte("{data}own")}} {
		if res := send(txnop.Fenced{Name: []byte("lock"), Token: grant.Token + 1000, Since: 1 << 60, Op: o}); !errors.Is(res.Err, op.ErrNotAdmitted) {
			t.Errorf("%s under an invented token: %v, want %v", o.Code(), res.Err, op.ErrNotAdmitted)
		}
	}
	if _, err := holder.UnderToken("lock", grant.Token).Set(t.Context(), "{data}key", nil); err != nil {
		t.Errorf("the holder: %v", err)
	}
	reader := loggedIn(t, []string{n.Native()}, "reader", secrets["reader"])
	if _, err := reader.UnderToken("lock", grant.Token).Set(t.Context(), "{more}own", nil); err != nil {
		t.Errorf("the reader, with the holder's token: %v", err)
	}
}
