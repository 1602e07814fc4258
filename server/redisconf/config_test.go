package redisconf

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/redis/quoted"
)

func load(content string, args ...string) (*Config, []User, error) {
	c, err := Load(append([]string{"-"}, args...), strings.NewReader(content))
	if err != nil {
		return nil, nil, err
	}
	users, err := c.Users("")
	return c, users, err
}

func TestSpellingsOfAPassword(t *testing.T) {
	for content, want := range map[string]string{
		"\uFEFFRequirePass Ab\r\n":                                       "Ab",
		"# it's old\rrequirepass a#b\r":                                  "a#b",
		"requirepass old\n\t requirepass\tnew ":                          "new",
		`requirepass "a \"\x41\n\\\xZ"`:                                  "a \"A\n\\xZ",
		`requirepass 'a\'\n"'`:                                           `a'\n"`,
		`requirepass a"b c"`:                                             "ab c",
		"requirepass \xe4\xa0":                                           "\xe4\xa0",
		"requirepass a\nrequirepass \"\"":                                "",
		"\xff\xfe" + strings.ReplaceAll("requirepass a", "", "\x00")[1:]: "a",
	} {
		c, _, err := load(content)
		if err != nil || c.acl.password != want {
			t.Errorf("%q: got %+v, %v; want %q", content, c, err, want)
		}
	}
}

func TestArgumentsOverrideTheFile(t *testing.T) {
	c, _, err := load("port 1\nreplicaof a 1\nmaxmemory 1g", "--save", "60", "1", "--save", "", "--save", "--PORT", "2",
		"--maxmemory 2MB", "--bind", "a -b", "--requirepass", "--x", "--slowlog-log-slower-than", "-1", "--replicaof", "NO", "ONE")
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintln(c.Port, c.Settings, c.Bind, c.acl.password, c.NodeSettings, c.Needless)
	if want := "2 map[maxmemory:2097152] [a -b] --x map[slowlog-log-slower-than:-1] [replicaof]\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A list of arguments in YAML passes its quotes on.
func TestSaveTakesQuotesThatNoShellHasRemoved(t *testing.T) {
	for value, want := range map[string]string{`""`: "", `''`: "", `"900 1"`: "60 1 900 1"} {
		c, _, err := load("save 60 1", "--save", value)
		if err != nil || c.Files.SavePoints != want {
			t.Errorf("--save %s: got %+v (%v), want %q", value, c, err, want)
		}
	}
}

func TestErrorsNameTheLineAndNoPassword(t *testing.T) {
	for line, want := range map[string]string{
		"hunter2":                                     "unknown directive",
		"requirepas hunter2":                          `"requirepass VALUE"`,
		"requirepass=hunter2":                         `"requirepass VALUE"`,
		`requirepass "hunter2`:                        "unbalanced",
		`requirepass "hunter2"x`:                      "unbalanced",
		"requirepass hunter2 # ours":                  "one value",
		"hz --requirepass hunter2":                    "needs a value",
		"rename-command GET hunter2":                  "ACL rule",
		"save 60 often":                               "pairs",
		"tls-key-file-pass hunter2":                   "decrypt",
		"user a >hunter2 >b >c":                       "2 passwords",
		"user a\nuser a >hunter2":                     "same user",
		"user a\naclfile users.acl":                   "one place",
		"requirepass hunter2\nuser default on nopass": "remove one",
		"maxmemory 1.5gb":                             "whole number",
		"databases 1025":                              "1024",
		"port 0":                                      "nowhere",
		"port 65536":                                  "65535",
		"tls-port 1":                                  "tls-cert-file",
		"unixsocketperm 778":                          "octal",
		"include missing.conf":                        "no such file",
		"aclfile missing.acl":                         "no such file",
		"#\x00":                                       "zero byte",
	} {
		_, _, err := load("# first\r\n" + line)
		got := fmt.Sprint(err)
		if !strings.Contains(got, want) || !strings.Contains(got, "standard input:2") || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %q, want %q and line 2", line, got, want)
		}
	}
}

func TestNeedlessDirectivesSwallowNoOption(t *testing.T) {
	for _, args := range [][]string{
		{"--save 60 1 --requirepass hunter2"},
		{"--save", "60 1 --requirepass hunter2"},
		{"--hz 10 --requirepass", "hunter2"},
	} {
		_, _, err := load("", args...)
		got := fmt.Sprint(err)
		if !strings.Contains(got, "another option") || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %q, want an error about another option", args, got)
		}
	}
}

func TestIncludesFollowDir(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"a.conf": "port 1\nmaxclients 1", "b.conf": "port 2", ".hidden.conf": "wrong", "loop": "include loop", "users": "user a on >it's\r\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, users, err := load("", "--dir", dir, "--include", "*.conf", "--include", "none/*", "--aclfile", "users")
	if err != nil || c.Port != 2 || c.NodeSettings["maxclients"] != 1 || len(users) != 1 {
		t.Errorf("got %+v, %v, %v", c, users, err)
	}
	_, _, err = load("", "--dir", dir, "--include", "loop")
	if !strings.Contains(fmt.Sprint(err), "includes itself") {
		t.Errorf("a loop: %v", err)
	}
}

func TestOnlyTheDefaultUserDecidesOnLogin(t *testing.T) {
	for content, want := range map[string]bool{
		"":                                  false,
		"user app on >a":                    false,
		"user default on >a NOPASS":         false,
		"user default on nopass >a":         true,
		"user default off nopass":           true,
		"requirepass a":                     true,
		"requirepass a\nuser default on >a": true,
	} {
		_, users, err := load(content)
		if err != nil || NeedLogin(users) != want {
			t.Errorf("%q: got %v, %v; want %v", content, NeedLogin(users), err, want)
		}
	}
}

// FuzzParse opens no file that its input names.
func FuzzParse(f *testing.F) {
	f.Add("\uFEFFbind * -::*\r\nuser a on \">b\\x41\" reset ~'c\\''\nmaxmemory 1GB\nrequirepass x")
	f.Add("file\n--save\n--port 1\n--\n-")
	f.Fuzz(func(t *testing.T, content string) {
		line, _ := parseCommandLine(strings.Split(content, "\n"))
		file, _ := parse("fuzz", strings.NewReader(content), quoted.Split)
		acl, _ := parse("fuzz", strings.NewReader(content), splitACLLine)
		for _, directives := range [][]directive{line.options, file, acl} {
			c := Default()
			_ = c.apply(directives)
			_, _ = c.Users("")
		}
		word := `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(content) + `"`
		words, err := quoted.Split[string](word)
		if err != nil || !slices.Equal(words, []string{content}) {
			t.Errorf("%q: got %q, %v", word, words, err)
		}
	})
}

func TestOnlyMoreThan16DatabasesAreASetting(t *testing.T) {
	for value, want := range map[string]string{"1": "", "16": "", "64": "64"} {
		c, err := Load([]string{"--databases", value}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Settings["databases"]; got != want {
			t.Errorf("databases %s: the setting is %q, want %q", value, got, want)
		}
	}
}
