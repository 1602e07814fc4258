package op

import (
	"reflect"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
)

func TestRulesOfTenantsWaitForTheirLevel(t *testing.T) {
	t.Parallel()
	for _, o := range []SetUser{
		{Drop: [][]byte{{1}}},
		{Account: access.Account{Rights: access.Rights{OwnDatabases: true}}},
		{Account: access.Account{Rights: access.Rights{Commands: []string{"+select|1"}}}},
		{Account: access.Account{Rights: access.Rights{Patterns: []access.Grant{{Prefix: "?"}}}}},
		{Account: access.Account{Rights: access.Rights{ChannelPatterns: []string{"?"}}}},
	} {
		o.Account.Name = "u"
		if o.Check(Limits{Features: Tenants - 1}) == nil || o.Check(Limits{Features: Tenants}) != nil {
			t.Errorf("%+v does not begin at its level", o.Account)
		}
	}
}

func TestOlderNodesReadAUserWithVerifiers(t *testing.T) {
	t.Parallel()
	sent := access.Account{Name: "u", Secrets: []access.Secret{{Hash: []byte{1}}}}
	var got access.Account
	err := DecodeDetail(EncodeDetail(userDocument{Account: sent, Verifiers: [][]byte{{2}}}), &got)
	if err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("got %+v, %v; want %+v", got, err, sent)
	}
}
