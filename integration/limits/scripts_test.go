package limits

import (
	"fmt"
	"strings"
)

func scriptProbes() map[string][]probe {
	return map[string][]probe{
		"script": {
			{forms: noScript, try: func(c *session, n int) error { return c.expect(7, "EVAL", padded("return 7", n), 0) }},
			{cost: heavy, try: shareScript},
		},
		"function library":        {{cost: heavy, try: restoreLibrary}},
		"all function libraries":  {{cost: huge, overhead: 1 << 10, try: manyLibraries}},
		"steps of a script":       {{cost: heavy, forms: noScript, overhead: 100, try: eval("for i = 1, n do end")}},
		"live memory of a script": {{cost: heavy, forms: noScript, overhead: 16 << 10, try: eval("local s = string.rep('x', n)")}},
		"depth of Lua calls":      {{forms: noScript, try: eval("local function f(d) if d < n then f(d + 1) end end f(1)")}},
		"depth of calls through `pcall`, callbacks and metamethods": {{
			forms: noScript, try: eval("local function f(d) if d < n then table.foreach({[d + 1] = 1}, f) end end f(0)"),
		}},
		"depth of Lua syntax, or operators in a chain": {{forms: noScript, overhead: 2, try: func(c *session, n int) error {
			return c.expect(n, "EVAL", "local one = 1 return 0"+strings.Repeat(" + one", n), 0)
		}}},
		"repetitions and captures in a Lua pattern": {{forms: noScript, overhead: 1, try: eval("assert(string.find('', string.rep('a*', n)))")}},
	}
}

// eval runs a script that has the amount as n.
func eval(script string) func(*session, int) error {
	return func(c *session, n int) error {
		return c.expect(n, "EVAL", "local n = tonumber(ARGV[1]) "+script+" return n", 0, n)
	}
}

func padded(code string, size int) string { return code + " --" + text(size-len(code)-len(" --")) }

func library(name string, size int) string {
	return padded(fmt.Sprintf("#!lua name=%s\nredis.register_function(%[1]q, function() return 7 end)", name), size)
}

// expectAtEachNode wants the reply 7.
func (c *session) expectAtEachNode(name string, args ...any) {
	for _, at := range []role{leader, follower, outsider} {
		other := session{T: c.T, cluster: c.cluster, role: at}
		other.reset()
		if got := other.must(name, args...); measure(got) != 7 {
			c.Errorf("%s at the %s: %v", name, at, got)
		}
	}
}

func shareScript(c *session, n int) error {
	sha, err := c.do("SCRIPT", "LOAD", padded("return 3 + 4", n))
	if err == nil {
		c.expectAtEachNode("EVALSHA", sha, 0)
	}
	return err
}

func restoreLibrary(c *session, n int) error {
	if err := c.try("FUNCTION", "LOAD", "REPLACE", library("seven", n)); err != nil {
		return err
	}
	c.must("FUNCTION", "RESTORE", c.must("FUNCTION", "DUMP"), "FLUSH")
	c.expectAtEachNode("FCALL", "seven", 0)
	return nil
}

func manyLibraries(c *session, n int) error {
	c.must("FUNCTION", "FLUSH")
	count := n/mib + 1
	for i := range count {
		if err := c.try("FUNCTION", "LOAD", library(fmt.Sprint("f", i), n/count)); err != nil {
			return err
		}
	}
	c.expectAtEachNode("FCALL", "f0", 0)
	return nil
}
