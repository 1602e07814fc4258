package server_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/samples"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/transport"
)

// guarded is a node with users of several kinds, to which all fronts are open.
type guarded struct {
	t       *testing.T
	node    *server.Node
	users   []string // "" is nobody
	secrets map[string]string
}

// allowed writes down which users are not refused.
func (g *guarded) allowed(operation string, refused func(user string) bool) string {
	line := fmt.Sprintf("%-44s", operation)
	for _, user := range g.users {
		if !refused(user) {
			line += " " + map[bool]string{true: "NOBODY", false: user}[user == ""]
		}
	}
	return strings.TrimRight(line, " ") + "\n"
}

// TestEveryFrontAsksWhoMay tries everything that each front offers, as each user. So what is new must be written into testdata/rights.txt:
// look at its line, and run go test ./server -run WhoMay -update.
func TestEveryFrontAsksWhoMay(t *testing.T) {
	t.Parallel()
	n, err := server.New(server.Config{Redis: "127.0.0.1:0", HTTP: "127.0.0.1:0", Admin: "127.0.0.1:0", Groups: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	all := func(writes bool) []access.Grant { return []access.Grant{{Read: true, Write: writes}} }
	accounts := []access.Account{
		{Name: "guest"}, {Name: "coder", Rights: access.Rights{May: access.Script}},
		{Name: "reader", Rights: access.Rights{Grants: all(false)}}, {Name: "writer", Rights: access.Rights{Grants: all(true), May: access.Script}},
	}
	g := &guarded{t, n, []string{""}, addUsers(t, n.Native(), accounts...)}
	for _, a := range accounts {
		g.users = append(g.users, a.Name)
	}
	g.tryNative(accounts)
	got := "# Who is not refused, by the operations of each front. Written by TestEveryFrontAsksWhoMay.\n" + g.tryRedis() + g.tryHTTP() + g.tryAdmin()
	const file = "testdata/rights.txt"
	if flag.Lookup("update").Value.String() == "true" {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	old, now := strings.Split(string(want), "\n"), strings.Split(got, "\n")
	for _, line := range now {
		if !slices.Contains(old, line) {
			t.Errorf("new: %s", line)
		}
	}
	for _, line := range old {
		if !slices.Contains(now, line) {
			t.Errorf("gone: %s", line)
		}
	}
}

// tryNative compares what the server of the native protocol refuses with internal/op/testdata/rights.txt, or rather with what has written it.
func (g *guarded) tryNative(accounts []access.Account) {
	d := access.NewDirectory()
	d.Set(accounts)
	for _, user := range g.users {
		conn, err := transport.Dial(g.t.Context(), g.node.Native(), transport.ConnConfig{})
		if err != nil {
			g.t.Fatal(err)
		}
		defer conn.Close()
		if user != "" {
			if res, err := conn.Do(g.t.Context(), &op.Request{Op: clusterop.Login{Name: user, Secret: g.secrets[user]}}); err != nil || res.Err != nil {
				g.t.Fatal(res.Err, err)
			}
		}
		u := d.Recognized(d.Anybody(), func() string { return user })
		var asking sync.WaitGroup
		for _, o := range samples.Operations() {
			if o.Code() == op.CodeLogin {
				continue // it would change the user
			}
			asking.Go(func() {
				res, err := conn.Do(g.t.Context(), &op.Request{Op: o})
				if err != nil {
					g.t.Errorf("native %s: %v", o.Code(), err)
				}
				refused, want := res.Err.Is(op.ErrForbidden), opcodec.Forbids(o, u) != nil
				switch {
				case opcodec.CheckClient(o) != nil: // nobody may
					refused, want = res.Err.Is(op.ErrRefused), true
				case o.Code() == op.CodeAccept: // the token is wrong, and that is what the answer says
					refused, want = res.Err != nil && strings.Contains(res.Err.Message, "log in"), false
				}
				if refused != want {
					g.t.Errorf("native %s as %q: %v; want it refused: %v", o.Code(), user, res.Err, want)
				}
			})
		}
		asking.Wait()
	}
}

var described = regexp.MustCompile(`\*10 \$\d+ (\S+) :(-?\d+) \*\d+(?: \+\S+)* :(-?\d+) `)

// tryRedis tries all commands that COMMAND lists. Scripts try them, too.
func (g *guarded) tryRedis() (table string) {
	ask := func(user, command string) string {
		if user == "" {
			return lastOverRedis(g.t, g.node.Redis(), []string{command})
		}
		return lastOverRedis(g.t, g.node.Redis(), []string{"AUTH " + user + " " + g.secrets[user], command})
	}
	// line returns a command with the fewest arguments. The first of them is a key, if it has any.
	line := func(name, arity string) string {
		n, err := strconv.Atoi(arity)
		if err != nil {
			g.t.Fatal(err)
		}
		return name + strings.Repeat(" 1", max(n, -n)-len(strings.Fields(name)))
	}
	var lines, called []string
	all := ask("ops", "COMMAND")
	for _, c := range described.FindAllStringSubmatch(all, -1) {
		name, arity, keyed := c[1], c[2], c[3] != "0"
		needsSubcommand := arity == "-2" && strings.Contains(all, " "+name+"|")
		if needsSubcommand || strings.HasSuffix(name, "|help") {
			continue
		}
		form := line(strings.ReplaceAll(name, "|", " "), arity)
		lines = append(lines, form)
		if keyed || strings.HasPrefix(name, "memory|") {
			called = append(called, form)
		}
	}
	if len(lines) < 100 || len(called) < 30 {
		g.t.Fatalf("only %d commands were found, and %d with keys", len(lines), len(called))
	}
	try := func(front, shown, command string) {
		table += g.allowed(front+" "+shown, func(user string) bool {
			answer := ask(user, command)
			return strings.HasPrefix(answer, "-NOAUTH") || strings.HasPrefix(answer, "-NOPERM")
		})
	}
	for _, command := range lines {
		try("redis", command, command)
	}
	for _, command := range called {
		try("script", command, `EVAL "return(redis.call(unpack(ARGV)))" 0 `+command)
	}
	return table
}

// bodies are requests by the names of their schemas.
var bodies = map[string]string{
	"Set": `{"value":"1"}`, "Keys": `{"keys":["1"]}`, "Pairs": `{"items":[{"key":"1","value":"1"}]}`, "Addition": `{"delta":1}`, "Command": `{"name":"rpush","args":["1"]}`, "Transaction": `{"then":[{"set":{"key":"1","value":"1"}}]}`,
	"Ask": `{"ttl":"1s"}`, "Lease": `{"token":1}`, "Hold": `{"hold":"1s"}`, "Confirmation": `{"token":1}`, "Beginning": `{"request":"1"}`, "Completion": `{"token":1,"request":"1","value":"1"}`,
	"Take":      `{"units":1,"rate":1,"per":"1s"}`,
	"EventsAsk": `{"group":"mail"}`, "EventsSettled": `{"receipt":"ringraft-events.gqFnpG1haWyhcJGFoWYBoWwBoW4AoXMBoXQBuGGdpg"}`,
	"Correction": `{"id":"1","correction":"retry"}`, "Job": `{"value":"1"}`, "Pause": `{"paused":false}`, "Claim": `{"lease":"1s"}`, "Settlement": `{"job":1,"token":1,"outcome":"done"}`, "JobChange": `{"change":"retry"}`,
}

// tryHTTP tries all that the OpenAPI document lists.
func (g *guarded) tryHTTP() (table string) {
	var document struct {
		Paths map[string]map[string]struct {
			Parameters  []struct{ Name string }
			RequestBody *struct {
				Content map[string]struct {
					Schema map[string]string
				}
			}
		}
	}
	_, text := g.request("", http.MethodGet, "http://"+g.node.HTTP()+"/-/openapi.json", "", "")
	if err := json.Unmarshal([]byte(text), &document); err != nil || len(document.Paths) < 10 {
		g.t.Fatalf("%d paths: %v", len(document.Paths), err)
	}
	for _, path := range slices.Sorted(maps.Keys(document.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(document.Paths[path])) {
			action, media, body := document.Paths[path][method], "", ""
			if action.RequestBody != nil {
				media, body = "text/plain", "1"
				if json, takes := action.RequestBody.Content["application/json"]; takes {
					schema := json.Schema["$ref"][strings.LastIndex(json.Schema["$ref"], "/")+1:]
					if media, body = "application/json", bodies[schema]; body == "" {
						g.t.Errorf("there is no request for the schema %s", schema)
					}
				}
			}
			query := "?"
			for _, p := range action.Parameters {
				if value := map[string]string{"token": "1", "wait": "1ms"}[p.Name]; value != "" {
					query += p.Name + "=" + value
				}
			}
			method, url := strings.ToUpper(method), "http://"+g.node.HTTP()+strings.ReplaceAll(path, "{key}", "1")+strings.TrimSuffix(query, "?")
			table += g.allowed("http "+method+" "+path, func(user string) bool { return g.refused(user, method, url, media, body) })
		}
	}
	return table
}

// tryAdmin tries the paths of the port for metrics and the dashboard.
func (g *guarded) tryAdmin() (table string) {
	for _, request := range []string{
		"GET /healthz", "GET /readyz", "GET /metrics", "GET /debug/pprof/", "GET /debug/pprof/heap", "GET /debug/pprof/cmdline", "GET /debug/pprof/profile?seconds=0", "GET /debug/pprof/symbol", "GET /debug/pprof/trace?seconds=0",
		"GET /", "GET /live", "GET /keys?prefix=", "GET /value?key=1", "PUT /value?key=1&version=1", "DELETE /value?key=1&version=1",
		"GET /history", "GET /events", "GET /session", "GET /keys/sorted", "POST /value?key=1&type=string", "PUT /ttl?key=1",
		"GET /work?prefix=", "GET /job?queue=1&job=1", "PUT /queue?queue=1&paused=false", "POST /jobs?queue=1", "DELETE /jobs?queue=1&job=1", "POST /saga?saga=1&id=1",
	} {
		method, path, _ := strings.Cut(request, " ")
		table += g.allowed("admin "+request, func(user string) bool {
			return g.refused(user, method, "http://"+g.node.Admin()+path, "", "1")
		})
	}
	return table
}

// refused reports whether a user may not make a request. The request must be right.
func (g *guarded) refused(user, method, url, media, body string) bool {
	status, text := g.request(user, method, url, media, body)
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return true
	case http.StatusBadRequest, http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity, http.StatusMethodNotAllowed, http.StatusTooManyRequests:
		g.t.Errorf("%s %s as %q: %d %s", method, url, user, status, text)
	}
	return false
}

func (g *guarded) request(user, method, url, media, body string) (status int, text string) {
	r, err := http.NewRequestWithContext(g.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		g.t.Fatal(err)
	}
	r.Header.Set("Content-Type", media)
	r.Header.Set("Ringraft-Dashboard", "1")
	if user != "" {
		r.SetBasicAuth(user, g.secrets[user])
	}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		g.t.Fatal(err)
	}
	defer res.Body.Close()
	if strings.HasSuffix(url, "/live") { // it never ends
		return res.StatusCode, ""
	}
	b, err := io.ReadAll(res.Body)
	if err != nil {
		g.t.Error(err)
	}
	return res.StatusCode, string(b)
}
