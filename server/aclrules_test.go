package server_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/transport"
)

func TestOtherProtocolsDoNotBypassRulesForCommands(t *testing.T) {
	t.Parallel()
	n, err := server.New(server.Config{Redis: "127.0.0.1:0", HTTP: "127.0.0.1:0", Admin: "127.0.0.1:0", Groups: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	secrets := addUsers(t, n.Native(), access.Account{Name: "app", Rights: access.Rights{May: access.Admin}})
	conn, err := transport.Dial(t.Context(), n.Native(), transport.ConnConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if res, err := conn.Do(t.Context(), &op.Request{Op: clusterop.Login{Name: "app", Secret: secrets["app"]}}); err != nil || res.Err != nil {
		t.Fatal(res.Err, err)
	}
	if got := lastOverRedis(t, n.Redis(), []string{"AUTH ops " + secrets["ops"], "ACL SETUSER app -get -info"}); !strings.HasPrefix(got, "+OK") {
		t.Fatal(got)
	}
	if res, err := conn.Do(t.Context(), &op.Request{Op: op.Get{Key: []byte("k")}}); err != nil || !res.Err.Is(op.ErrForbidden) {
		t.Errorf("on an open native connection: %v, %v; want it forbidden", res.Err, err)
	}
	for _, url := range []string{n.HTTP() + "/k", n.Admin() + "/metrics"} {
		req, _ := http.NewRequestWithContext(t.Context(), "GET", "http://app:"+secrets["app"]+"@"+url, nil)
		req.Close = true
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if res.Body.Close(); res.StatusCode != http.StatusForbidden {
			t.Errorf("%s: %s, want 403", url, res.Status)
		}
	}
}
