package resp

import "testing"

// TestCommandsOnElementsShareAnEntry: each keeps its own answer.
func TestCommandsOnElementsShareAnEntry(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.send("RPUSH {l}1 a b", "RPUSH {l}2 c", "LPOP {l}1", "LPOP {l}2", "RPUSH {l}1 d", "RPOP {l}1", "LPOP {l}1", "SPOP {l}1")
	for _, want := range []string{":2", ":1", "a", "c", ":2", "d", "b", "nil"} {
		if got := c.read(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestCopiesKeepTheEndsOfFields, also in another database.
func TestCopiesKeepTheEndsOfFields(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	for _, step := range [][2]string{
		{"HSET h a 1 b 2", ":2"},
		{"HPEXPIREAT h 4200000000000 FIELDS 1 a", "[:1]"},
		{"RENAME h l", "+OK"},
		{"HPEXPIRETIME l FIELDS 3 a b c", "[:4200000000000 :-1 :-2]"},
		{"COPY l m DB 1", ":1"},
		{"SELECT 1", "+OK"},
		{"HEXPIRETIME m FIELDS 2 a b", "[:4200000000 :-1]"},
		{"MULTI", "+OK"},
		{"HPERSIST m FIELDS 1 a", "+QUEUED"},
		{"HPEXPIRE m 0 FIELDS 1 b", "+QUEUED"},
		{"HGETALL m", "+QUEUED"},
		{"EXEC", "[[:1] [:2] [a 1]]"},
		{"HTTL missing FIELDS 1 a", "[:-2]"},
	} {
		c.want(step[0], step[1])
	}
}
