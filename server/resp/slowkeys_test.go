package resp

import (
	"fmt"
	"testing"
)

func TestSlowCommandsNameTheirKeys(t *testing.T) {
	t.Parallel()
	server, address := startServer(t, ServerConfig{Node: newTestNode(t)})
	c := dial(t, address)
	c.want("CONFIG SET slowlog-log-slower-than 0", "+OK")
	c.want("SELECT 2", "+OK")
	for want, commands := range map[string][]string{
		"[@db2:a @db2:b]": {"MSET a 1 b 2"},
		"[@db2:c]":        {"EVAL return 1 c argument"},
		"[@db2:d @db2:e]": {"MULTI", "INCR d", "INCR e", "EXEC"},
	} {
		for _, command := range commands {
			c.do(command)
		}
		if got := fmt.Sprintf("%s", server.cfg.Requests.HotKeys().Slow[0].Keys); got != want {
			t.Errorf("%q: got %s, want %s", commands, got, want)
		}
	}
}
