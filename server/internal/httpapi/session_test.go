package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/sealed"
)

func TestLevelsOfReads(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	level := make(chan string, 1) // of the last request
	token := f.send("PUT", "/k", "v").header.Get(sessionHeader)
	seen, _ := sealed.ParseToken(token, f.node.Map().Cluster, maxHeader)
	ofANewGroup := sealed.Token{Cluster: seen.Cluster, Seen: []op.GroupIndex{{Group: 99, Index: 4711}}}
	f.node.meet(func(req op.Request) *op.Error { level <- fmt.Sprint(req.Level, " ", req.Bound); return nil })
	for _, test := range []struct{ query, header, want string }{
		{"", "", "fresh 0"},
		{"?read=local", "", "local 0"},
		{"?read=linearizable", "Ringraft-Session: " + token, "linearizable 0"},
		{"", "Read-Consistency: local", "local 0"},
		{"?read=local", "Read-Consistency: local", "local 0"},
		{"?read=bounded=2s", "", "bounded 2000"},
		{"?read=bounded%3D1h", "", "bounded 3600000"},
		{"?read=session", "", "session 0"},
		{"?read=session", "Ringraft-Session: " + token, fmt.Sprint("session ", seen.Seen[0].Index)},
		{"?read=session", "Ringraft-Session: " + ofANewGroup.String(), "linearizable 0"},
		{"", "Ringraft-Session: " + token, "fresh 0"},
		{"", "Ringraft-Session:", "fresh 0"},
	} {
		f.send("GET", "/k"+test.query, "", test.header+"\r\nAccept: */*").want(t, 200, `{"value":"v"}`)
		if got := <-level; got != test.want {
			t.Errorf("%s, %s: level %s, want %s", test.query, test.header, got, test.want)
		}
	}
	for _, test := range []struct{ query, header string }{
		{"?read=latest", ""}, {"?read=bounded=0s", ""}, {"?read=bounded=2h", ""}, {"?read=bounded", ""}, {"?read=", ""},
		{"?read=local", "Read-Consistency: session"}, {"", "Ringraft-Session: nonsense"},
		{"", "Ringraft-Session: " + token + "x"},
		{"", "Ringraft-Session: " + sealed.Token{Cluster: "another"}.String()},
	} {
		f.send("GET", "/k"+test.query, "", test.header+"\r\nAccept: */*").wantProblem(t, 400, "malformed")
	}
	restored := sealed.Token{Cluster: f.node.Map().Cluster, Seen: []op.GroupIndex{{Group: f.node.GroupOf("k"), Index: 4711}}}
	f.send("GET", "/k?read=session", "", "Ringraft-Session: "+restored.String()).wantProblem(t, 400, "malformed")
}

// TestTokenTellsAllThatWasSeen takes a token through requests of all kinds: it names the
// newest index of each group.
func TestTokenTellsAllThatWasSeen(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	var pairs []string // of all groups
	for i := range 40 {
		pairs = append(pairs, fmt.Sprintf(`{"key":"k%d","value":"v"}`, i))
	}
	token := ""
	for _, step := range []struct{ method, target, body string }{
		{"PUT", "/k1", "v"}, {"POST", "/k2", `{"value":"v"}`}, {"POST", "/-/set", `{"items":[` + strings.Join(pairs, ",") + `]}`},
		{"POST", "/-/counters/n", `{}`}, {"GET", "/-/scan", ""}, {"POST", "/-/get", `{"keys":["k1","k2","k3"]}`}, {"DELETE", "/k1", ""}, {"GET", "/k1", ""},
	} {
		before, err := sealed.ParseToken(token, f.node.Map().Cluster, maxHeader)
		if token != "" && err != nil {
			t.Fatal(err)
		}
		r := c.send(step.method, step.target, step.body, "Ringraft-Session: "+token)
		token = r.header.Get(sessionHeader)
		after, err := sealed.ParseToken(token, f.node.Map().Cluster, maxHeader)
		if err != nil {
			t.Fatalf("%s %s: %v", step.method, step.target, err)
		}
		for _, was := range before.Seen {
			grown := false
			for _, is := range after.Seen {
				grown = grown || is.Group == was.Group && is.Index >= was.Index
			}
			if !grown {
				t.Errorf("%s %s: seen %v, then %v", step.method, step.target, before.Seen, after.Seen)
			}
		}
	}
	all, _ := sealed.ParseToken(token, f.node.Map().Cluster, maxHeader)
	if len(all.Seen) != 4 {
		t.Errorf("seen %v; want all four groups", all.Seen)
	}
}
