package node

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func TestPortChoosesTheRedisAddress(t *testing.T) {
	t.Parallel()
	const member = "--id n1 --data d --native :1 --peer :2"
	for _, test := range []struct{ variable, args, want string }{
		{"", "--port 7 --bind ::1 --appendonly YES", "[::1]:7"},
		{"", "--port 0 --unixsocket s", ""},
		{"", member + " --port 7", "127.0.0.1:7"},
		{"7", "", "127.0.0.1:7"},
		{"7", "--resp localhost:7", "localhost:7"},
		{"tcp://192.0.2.1:7", "", "127.0.0.1:6379"},
		{"tcp://192.0.2.1:7", member, ""},
	} {
		got, err := parseServer(t, map[string]string{"RINGRAFT_PORT": test.variable}, strings.Fields(test.args)...)
		if err != nil || got.Redis != test.want {
			t.Errorf("%+v: got %q, %v", test, got.Redis, err)
		}
	}
}

func TestAPasswordFileMayBeSavedByAnyEditor(t *testing.T) {
	t.Parallel()
	const refused = ""
	for content, want := range map[string]string{
		"pw": "pw", "pw\n \n\n": "pw", "\ufeffpw\r\n": "pw", "\xff\xfep\x00w\x00\r\x00\n\x00": "pw", " p\xf6 \n": " p\xf6 ",
		"": refused, "\ufeff \r\n": refused, "one\ntwo": refused, "p\x00w\x00": refused,
	} {
		got, err := parseServer(t, nil, "--requirepass-file", writeConfig(t, content))
		if got.RequirePass != want || (err != nil) != (want == refused) {
			t.Errorf("%q: got %q, %v; want %q", content, got.RequirePass, err, want)
		}
	}
}

func TestOnlyUnknownVariablesGetAWarning(t *testing.T) {
	t.Parallel()
	const link = "tcp://192.0.2.1:6379"
	environ := []string{"HOME=/", "RINGRAFT_PORT=" + link, "RINGRAFT_CLIENTS_PORT=" + link}
	for name := range strings.FieldsSeq(`REQUIRE_PASS XYZ DATA ENDPOINTS SECRET SERVICE_HOST CLIENTS_SERVICE_PORT_REDIS PORT_6379_TCP_ADDR NAME ENV_HOME`) {
		environ = append(environ, "RINGRAFT_"+name+"=hunter2")
	}
	var log bytes.Buffer
	con := &console.Console{
		Stderr:    &log,
		Environ:   func() []string { return environ },
		LookupEnv: func(string) (string, bool) { return link, true },
	}
	warnOfUnknownVariables(con, newLogger(con, levelOf("warn"), "text"))
	for text, want := range map[string]int{
		"\n": 2, "hunter2": 0, `(did you mean RINGRAFT_REQUIREPASS?)" variable=RINGRAFT_REQUIRE_PASS`: 1, `ignored" variable=RINGRAFT_XYZ`: 1,
	} {
		if got := strings.Count(log.String(), text); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", text, got, want, &log)
		}
	}
}
