package resp

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
)

// TestHotKeysOfASession: those that cause most bytes, as in Redis 8.6.
func TestHotKeysOfASession(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("HOTKEYS GET", "nil")
	c.want("HOTKEYS STOP", "nil")
	c.want("HOTKEYS RESET", "+OK")
	for line, want := range map[string]string{
		"HOTKEYS START":                                "-ERR METRICS parameter is required",
		"HOTKEYS START COUNT 5":                        "-ERR METRICS parameter is required",
		"HOTKEYS START METRICS 3 CPU NET NET":          "-ERR METRICS count must be > 0 and <= 2",
		"HOTKEYS START METRICS 2 NET":                  "-ERR METRICS count does not match number of metric types provided",
		"HOTKEYS START METRICS 2 NET NET":              "-ERR METRICS NET defined more than once!",
		"HOTKEYS START METRICS 1 DISK":                 "-ERR METRICS no valid metrics passed",
		"HOTKEYS START METRICS 1 NET COUNT 65":         "-ERR COUNT must be between 1 and 64",
		"HOTKEYS START METRICS 1 NET DURATION x":       "-ERR DURATION must be between 0 and 1000000",
		"HOTKEYS START METRICS 1 NET SAMPLE 0":         "-ERR SAMPLE ratio must be positive",
		"HOTKEYS START METRICS 2 CPU cpu":              "-ERR METRICS CPU defined more than once!",
		"HOTKEYS START METRICS 1 NET SLOTS 0":          "-ERR SLOTS count must be between 1 and 16384",
		"HOTKEYS START METRICS 1 NET SLOTS 2 7":        "-ERR not enough slot numbers provided",
		"HOTKEYS START METRICS 1 NET SLOTS 1 16384":    "-ERR Invalid or out of range slot",
		"HOTKEYS START METRICS 1 NET SLOTS 2 7 7":      "-ERR duplicate slot number",
		"HOTKEYS START METRICS 1 NET COUNT":            "-ERR syntax error",
		"HOTKEYS START METRICS 1 NET PERCENT 5":        "-ERR syntax error",
		"HOTKEYS OTHER":                                "-ERR unknown subcommand 'OTHER'",
		"HOTKEYS START METRICS 1 NET COUNT 5 SAMPLE x": "-ERR SAMPLE ratio must be positive",
	} {
		c.send(line)
		if got := c.read(); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
	c.want("HOTKEYS START METRICS 1 NET COUNT 2 DURATION 1000", "+OK")
	c.send("HOTKEYS START METRICS 1 NET")
	if got := c.read(); got != "-ERR hotkey tracking session already in progress" {
		t.Error(got)
	}
	c.want("SET large "+strings.Repeat("v", 1000), "+OK")
	c.want("SET small v", "+OK")
	c.want("GET other", "nil")
	for range 10 {
		c.send("GET large")
		c.read()
	}
	c.want("HOTKEYS RESET", "-ERR hotkey tracking session in progress, stop tracking first")
	c.want("HOTKEYS STOP", "+OK")
	c.want("SET later "+strings.Repeat("v", 100_000), "+OK")
	c.send("HOTKEYS GET")
	want := regexp.MustCompile(`^\[\[tracking-active :0 sample-ratio :1 selected-slots \[\[:0 :16383\]\] all-commands-all-slots-us :\d+ net-bytes-all-commands-all-slots :11\d\d\d ` +
		`collection-start-time-unix-ms :\d+ collection-duration-ms :\d+ total-net-bytes :11\d\d\d by-net-bytes \[large :11\d\d\d small :\d\d\]\]\]$`)
	if got := c.read(); !want.MatchString(got) {
		t.Error(got)
	}
	c.want("HOTKEYS RESET", "+OK")
	c.want("HOTKEYS GET", "nil")
}

// TestHotKeysOfChosenSlots: the time that commands take counts as well as their bytes, for the keys of some slots.
func TestHotKeysOfChosenSlots(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("HOTKEYS START METRICS 2 CPU NET SLOTS 4 "+slots("a", "b")+" 3 4", "+OK")
	c.want("SET a "+strings.Repeat("v", 1000), "+OK")
	c.want("SET elsewhere v", "+OK")
	for range 500 {
		c.send("MGET b b b")
		c.read()
	}
	c.want("GET elsewhere", "v")
	c.send("HOTKEYS GET")
	want := regexp.MustCompile(`^\[\[tracking-active :1 sample-ratio :1 selected-slots \[\[:3 :4\] \[:3300\] \[:15495\]\] ` +
		`all-commands-selected-slots-us :[1-9]\d* all-commands-all-slots-us :[1-9]\d* net-bytes-all-commands-selected-slots :\d+ net-bytes-all-commands-all-slots :\d+ ` +
		`collection-start-time-unix-ms :\d+ collection-duration-ms :\d+ total-cpu-time-user-ms :\d+ total-cpu-time-sys-ms :\d+ by-cpu-time-us \[(b :\d+( a :\d+)?|a :\d+ b :\d+)\] ` +
		`total-net-bytes :\d+ by-net-bytes \[b :\d+ a :\d+\]\]\]$`)
	if got := c.read(); !want.MatchString(got) {
		t.Error(got)
	}
}

func slots(keys ...string) string {
	var all []string
	for _, key := range keys {
		all = append(all, strconv.Itoa(int(keyslot.Of([]byte(key)))))
	}
	return strings.Join(all, " ")
}

func TestASessionEndsAfterItsDuration(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		_, dials := startParty(t, 1, ServerConfig{})
		c := dials[0]()
		c.want("HOTKEYS START METRICS 1 CPU DURATION 1", "+OK")
		time.Sleep(time.Minute)
		c.want("HOTKEYS STOP", "nil")
		if got := c.do("HOTKEYS GET"); !strings.Contains(got, "collection-duration-ms :1000 ") {
			t.Errorf("%s, want a duration of 1000 ms", got)
		}
	})
}
