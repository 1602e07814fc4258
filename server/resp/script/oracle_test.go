package script

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/oracle"
)

// realRedis is a connection to a Redis server of the test's own.
type realRedis struct{ redis.Conn }

func startRedis(t *testing.T) realRedis {
	t.Helper()
	return realRedis{redis.NewConn(oracle.Start(t), time.Minute, time.Minute)}
}

func (r realRedis) eval(t *testing.T, text string) string {
	t.Helper()
	_ = r.Send("SCRIPT", "FLUSH", "SYNC") // it also resets cjson. Do reports the error
	reply, err := r.Do("EVAL", text, 0)
	if reply == nil && err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return strings.ReplaceAll(render(reply), SHA(text), "SHA")
}

// echoOnly takes every command for ECHO.
type echoOnly struct{ plainHost }

func (echoOnly) Call(args [][]byte, _ int) ([]byte, error) {
	return fmt.Appendf(nil, "$%d\r\n%s\r\n", len(args[1]), args[1]), nil
}

func evalHere(t *testing.T, p *Pool, text string) string {
	s, err := compile(text)
	if err != nil {
		return err.Error()
	}
	answer, err := p.Run(t.Context(), s, Invocation{}, echoOnly{})
	if err != nil {
		return err.Error()
	}
	return strings.ReplaceAll(render(answer), s.SHA, "SHA")
}

// render gives our answers and those of Redis the same form.
func render(v any) string {
	switch v := v.(type) {
	case []byte:
		return string(v)
	case []any:
		return renderList(v)
	case Array:
		return renderList(v)
	}
	return fmt.Sprint(v)
}

func renderList[Item any](items []Item) string {
	var parts []string
	for _, item := range items {
		parts = append(parts, render(item))
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// checkRecorded runs the scripts in testdata/recorded.txt. Each is followed by a line with "=> " and its answer.
func checkRecorded(t *testing.T, eval func(text string) string) {
	text := ""
	for line := range strings.Lines(readTestdata(t, "recorded.txt")) {
		want, isAnswer := strings.CutPrefix(strings.TrimSpace(line), "=> ")
		if !isAnswer {
			text += line
			continue
		}
		if got := eval(text); got != want {
			t.Errorf("%s got %s\nwant %s", text, got, want)
		}
		text = ""
	}
}

func TestScriptsGiveTheRecordedAnswers(t *testing.T) {
	t.Parallel()
	p := NewPool()
	checkRecorded(t, func(text string) string { return evalHere(t, p, text) })
}

func TestRecordedAnswersAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	redis := startRedis(t)
	checkRecorded(t, func(text string) string { return redis.eval(t, text) })
}
