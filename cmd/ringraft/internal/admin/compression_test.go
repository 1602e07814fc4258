package admin

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/redis/database"
)

func TestTheDoctorSaysWhatCompressionWouldGain(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "rule", "set", "cache:", "--evict", "lru").Check(t, console.ExitDone, "", "lru")
	var lines bytes.Buffer
	for i := range uint64(2500) {
		_ = console.WriteJSON(&lines, map[string]any{"key": fmt.Sprint("cache:", i), "value_base64": cachevalue.Model(1).Value(i, 1000)})
		_ = console.WriteJSON(&lines, map[string]any{"key": fmt.Sprint("noise:", i), "value_base64": cachevalue.Noise(i, 1000)})
	}
	if o := s.RunWith(t, lines.String(), "import", "-"); o.Code != console.ExitDone {
		t.Fatalf("import: %+v", o)
	}
	var before, after report
	s.Run(t, "doctor", "-o", "json").Parse(t, &before)
	advises := func(finding string) bool { return strings.HasSuffix(finding, "ringraft rule set 'cache:' --compress") }
	if len(before.Compression) != 1 || !slices.ContainsFunc(before.Findings, advises) {
		t.Fatalf("gains %+v, findings %q; want advice for cache: alone", before.Compression, before.Findings)
	}
	s.Run(t, "rule", "set", "cache:", "--compress").Check(t, console.ExitDone, "", "compress")
	s.Run(t, "doctor", "-o", "json").Parse(t, &after)
	if len(after.Compression) > 0 {
		t.Errorf("gains %+v, want none with compression on", after.Compression)
	}
	gain := before.Compression[0]
	if gain.Gain < gain.Bytes*6/10 || gain.Gain > gain.Bytes*9/10 {
		t.Errorf("%+v, want a gain of about four fifths", gain)
	}
}

func TestAdviceNamesARuleAsAShellNeedsIt(t *testing.T) {
	t.Parallel()
	for prefix, want := range map[string]string{
		"":                                    "--db 0",
		"it's $x":                             `'it'\''s $x'`,
		string(database.Prefix(200)):          "--db 200",
		string(database.Prefix(3)) + "cache:": "--db 3 'cache:'",
	} {
		if got := ruleArguments(prefix); got != want {
			t.Errorf("%q: got %s, want %s", prefix, got, want)
		}
	}
}
