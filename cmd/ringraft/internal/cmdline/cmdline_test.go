package cmdline

import (
	"slices"
	"strings"
	"testing"
)

func TestOnlyPasswordsAreHidden(t *testing.T) {
	for line, want := range map[string]string{
		"server|--requirepass|secret|--id|n1":                     "server|--requirepass|xxxxxx|--id|n1",
		"server|-requirepass=secret|--requirepass-file|/run/file": "server|-requirepass=xxxxxx|--requirepass-file|/run/file",
		"server|--sentinel-webhook|https://h/secret|--id|n1":      "server|--sentinel-webhook|xxxxxxxxxxxxxxxx|--id|n1",
		"server|--requirepass|--secret|--id|n1":                   "server|--requirepass|xxxxxxxx|--id|n1",
		"redis-server|--RequirePass secret|--port|6380":           "redis-server|--RequirePass xxxxxx|--port|6380",
		"redis-server|--user|app|on|>secret|~*|--masterauth|abc":  "redis-server|--user|app|on|xxxxxxx|~*|--masterauth|xxx",
		"redis-server|--user app on >abc":                         "redis-server|--user xxxxxxxxxxx",
		"migrate|follow|redis://:p%zz@ss@old:6379/0":              "migrate|follow|redis://xxxxxxxx@old:6379/0",
		"migrate|follow|--to=rediss://app:abc@new":                "migrate|follow|--to=rediss://xxxxxxx@new",
		"set|mail|https://example.com/@name|>quote||-":            "set|mail|https://example.com/@name|>quote||-",
	} {
		args := strings.Split(string([]byte(line)), "|") // in memory that can be written
		original := HidePasswords(args)
		if got := strings.Join(args, "|"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if !slices.Equal(original, strings.Split(line, "|")) {
			t.Errorf("the copy of %s is %q", line, original)
		}
	}
}
