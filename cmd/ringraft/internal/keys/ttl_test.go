package keys

import (
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// TestTimesOutOfRangeChangeNothing: what a time cannot hold, or what has no unit, is
// refused before the key is touched.
func TestTimesOutOfRangeChangeNothing(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "k", "v", "--ttl", "100h")
	for _, ttl := range []string{
		"0", "5", "-1", " ", " 1s", "1d", "0s", "0ms", "-1ms", "-9223372036854775808ns", "1ns", "999us", "1.0005s",
		"9223372036854775s", "10000000000000000s", "18446744073709561s", "9223372036854775807s", "9223372036854775808s",
		"9223372036854775807ms", "9223372036854775807", "9223372036854775807ns", "2562048h", "1e3s", "NaNs",
	} {
		for name, o := range map[string]clitest.Outcome{
			"set":    s.Run(t, "set", "k", "w", "--ttl="+ttl),
			"expire": s.Run(t, "expire", "--", "k", ttl),
			"import": s.RunWith(t, `{"key":"k","value":"w","ttl":"`+ttl+`"}`+"\n", "import", "-"),
		} {
			code, field := console.ExitUsage, map[string]string{"set": "--ttl", "expire": "TIME", "import": "ttl"}[name]
			if name == "import" {
				code = console.ExitFailed
			}
			if o.Code != code || !strings.Contains(o.Err, field) {
				t.Errorf("%s with %q: exit code %d, messages %q; want %d and %s named", name, ttl, o.Code, o.Err, code, field)
			}
		}
	}
	s.Run(t, "get", "k").Check(t, console.ExitDone, "v", "")
	if left := ttlOf(t, s, "k"); left < 99*time.Hour || left > 100*time.Hour {
		t.Errorf("%v left to live, want nearly 100h", left)
	}
}

// TestTimesKeepTheirUnit: every unit that a time can be given in comes back in
// milliseconds.
func TestTimesKeepTheirUnit(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for text, want := range map[string]time.Duration{
		"90m": 90 * time.Minute, "5400s": 90 * time.Minute, "5400000ms": 90 * time.Minute, "1h30m0.5s": 90*time.Minute + 500*time.Millisecond,
		"1.5h": 90 * time.Minute, "5400000000us": 90 * time.Minute, "876000h": 876_000 * time.Hour,
		"2562047h47m16.854s": 2562047*time.Hour + 47*time.Minute + 16_854*time.Millisecond,
	} {
		key := "by set " + text
		s.Put(t, "", key, "v", "--ttl", text)
		if left := ttlOf(t, s, key); left > want || left < want-time.Minute {
			t.Errorf("set with %s: %v left to live", text, left)
		}
		s.Put(t, "", key, "v")
		s.Run(t, "ttl", key).Check(t, console.ExitDone, "none\n", "")
		s.Run(t, "expire", key, text).Check(t, console.ExitDone, "", "")
		if left := ttlOf(t, s, key); left > want || left < want-time.Minute {
			t.Errorf("expire with %s: %v left to live", text, left)
		}
		s.Run(t, "incr", "n").Check(t, console.ExitDone, "1\n", "")
		s.Run(t, "expire", "n", text).Check(t, console.ExitDone, "", "")
		s.Run(t, "incr", "n").Check(t, console.ExitDone, "2\n", "")
		if left := ttlOf(t, s, "n"); left > want || left < want-time.Minute {
			t.Errorf("incr of a key with %s: %v left to live, want it kept", text, left)
		}
		s.Run(t, "del", "n").Check(t, console.ExitDone, "1\n", "")
	}
}

// ttlOf returns how long key has left to live, which must have an end.
func ttlOf(t *testing.T, s *clitest.Shell, key string) time.Duration {
	t.Helper()
	var doc struct {
		TTL *int64 `json:"ttl_ms"`
	}
	s.Run(t, "ttl", key, "-o", "json").Parse(t, &doc)
	if doc.TTL == nil {
		t.Fatalf("%s has no end", key)
	}
	return time.Duration(*doc.TTL) * time.Millisecond
}
