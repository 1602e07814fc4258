package main

// The surface is what scripts and programs use besides the Go packages: commands, flags, environment variables, routes, Redis commands
// and JSON fields. testdata/surface.txt has that of all releases. Nothing in it may go away, and anything may be added.

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/server"
)

const surfaceFile = "testdata/surface.txt"

var releaseFlag = flag.Bool("release", false, "add today's surface to "+surfaceFile)

type surface map[string]bool

func (s surface) add(format string, args ...any) { s[fmt.Sprintf(format, args...)] = true }

// has reports whether a recorded line still holds. A field that was optional may always be there.
func (s surface) has(line string) bool { return s[line] || s[strings.TrimSuffix(line, " optional")] }

func TestSurfaceOfReleasesStays(t *testing.T) {
	t.Parallel()
	node, err := server.New(server.Config{Groups: 1, Redis: "127.0.0.1:0", HTTP: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	if err := node.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	now := surface{}
	now.addCommand("ringraft", console.RootCommand((&console.Console{Commands: commands}).App()))
	now.addOutput(t, node.Native())
	now.addHTTP(t, node.HTTP())
	now.addRedis(t, node.Redis())
	now.addSources(t)

	text, err := os.ReadFile(surfaceFile)
	if err != nil {
		t.Fatal(err)
	}
	recorded := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	if gone := slices.DeleteFunc(slices.Clone(recorded), now.has); len(gone) > 0 {
		t.Fatalf("a release has these, so they must stay:\n%s\nIf only a Go type or function has another name, change it in %s.", strings.Join(gone, "\n"), surfaceFile)
	}
	if *releaseFlag {
		recorded = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(recorded, maps.Keys(now)))))
		if err := os.WriteFile(surfaceFile, []byte(strings.Join(recorded, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if len(recorded) == 0 {
		t.Errorf("%s is empty", surfaceFile)
	}
}

// addCommand adds a command, its flags, and the commands below it.
func (s surface) addCommand(line string, cmd *cli.Command) {
	s.add("command %s", line)
	for _, f := range cmd.Flags {
		value := " VALUE"
		if _, ok := f.(*cli.BoolFlag); ok {
			value = ""
		}
		for _, name := range f.Names() {
			s.add("flag %s --%s%s", line, name, value)
		}
		name := f.Names()[0]
		if console.FromEnv(name, cmd.Name) && cmd.Action != nil {
			s.add("env %s $%s", line, console.EnvName(name))
		}
		for _, choice := range console.FlagChoices(name) {
			s.add("value --%s %s", name, choice)
		}
	}
	for _, sub := range cmd.Subcommands {
		for _, name := range sub.Names() {
			s.addCommand(line+" "+name, sub)
		}
	}
}

// addOutput adds the fields of commands whose JSON does not come from tagged structs alone.
func (s surface) addOutput(t *testing.T, endpoint string) {
	env := map[string]string{"RINGRAFT_ENDPOINTS": endpoint, "RINGRAFT_TIMEOUT": "2m"}
	for _, line := range []string{
		"set k v --ttl 1h --protect -o json", "get k -o json", "scan --values -o json", "export", "exists k -o json", "ttl k -o json", "del k -o json",
		"incr n -o json", "redis hset h f v -o json", "elements h -o json", "cluster config get -o json",
	} {
		var doc any
		clitest.Invocation{Env: env}.Run(t, strings.Fields(line)...).Parse(t, &doc)
		s.addFields("output "+line+": ", doc)
	}
}

func (s surface) addFields(path string, doc any) {
	switch doc := doc.(type) {
	case map[string]any:
		for name, value := range doc {
			s.addFields(path+"."+name, value)
		}
	case []any:
		for _, value := range doc {
			s.addFields(path+"[]", value)
		}
	default:
		s.add("%s %T", path, doc)
	}
}

// addHTTP adds the routes, parameters and fields of the node's OpenAPI document.
func (s surface) addHTTP(t *testing.T, address string) {
	web := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := web.Get("http://" + address + "/-/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var api struct {
		Paths      map[string]map[string]json.RawMessage
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := json.NewDecoder(answer.Body).Decode(&api); err != nil {
		t.Fatal(err)
	}
	for path, methods := range api.Paths {
		for method, text := range methods {
			var action struct{ Parameters []struct{ In, Name string } }
			if json.Unmarshal(text, &action) != nil {
				continue // it is about all methods
			}
			s.add("http %s %s", strings.ToUpper(method), path)
			for _, p := range action.Parameters {
				s.add("http %s %s %s %s", strings.ToUpper(method), path, p.In, p.Name)
			}
		}
	}
	for name, schema := range api.Components.Schemas {
		for field := range schema.Properties {
			s.add("http schema %s.%s", name, field)
		}
	}
}

// addRedis adds the commands, and the subcommands that HELP lists.
func (s surface) addRedis(t *testing.T, address string) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answers := bufio.NewReader(conn)
	ask := func(command ...string) []redis.Reply {
		_, writeErr := conn.Write(redis.Command(command...))
		reply, err := redis.Read(answers)
		if err := errors.Join(writeErr, err); err != nil {
			t.Fatal(err)
		}
		return reply.Items
	}
	for _, name := range ask("COMMAND", "LIST") {
		s.add("redis %s", name.Content())
	}
	for _, name := range strings.Fields("acl client cluster command config function hotkeys latency memory object pubsub script slowlog xgroup xinfo") {
		for _, line := range ask(name, "HELP") {
			if sub, _, listed := strings.Cut(line.Line()[1:], " ("); listed && line.Text[0] == '+' {
				s.add("redis %s %s", name, strings.ToLower(sub))
			}
		}
	}
}
