package httpapi

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
)

// repeated returns a JSON list with the numbers from 0 to n-1 in a format.
func repeated(n int, format string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(format, i)
	}
	return "[" + strings.Join(items, ",") + "]"
}

func wantFigure(t *testing.T, r reply, figure int) {
	t.Helper()
	if !strings.Contains(r.body, fmt.Sprint(" ", figure)) {
		t.Errorf("%s does not name the limit %d", r.body, figure)
	}
}

func TestTheLongestKeyFitsIntoARequestInAnyAlphabet(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	key := strings.Repeat("я", op.MaxLongKey/2)
	f.put(key, "v", 0)
	f.send("GET", "/"+url.PathEscape(key), "", asIs).want(t, 200, "v")
	f.send("GET", "/"+url.PathEscape(key+"я"), "").wantProblem(t, 414, "too-large")
}

func TestWritesOfManyKeysHaveTheBodyOfATransaction(t *testing.T) {
	t.Parallel()
	const maxBody = 4000
	f := startFront(t, Config{MaxBody: maxBody})
	key := `"` + strings.Repeat("k", maxBody/10) + `%d"`
	for path, body := range map[string]func(keys int) string{
		"/-/set":    func(keys int) string { return `{"items":` + repeated(keys, `{"value":"v","key":`+key+`}`) + `}` },
		"/-/delete": func(keys int) string { return `{"keys":` + repeated(keys, key) + `}` },
	} {
		if r := f.send("POST", path, body(30), jsonHeader); r.status != 200 {
			t.Errorf("%s: %d, %.200s", path, r.status, r.body)
		}
		wantFigure(t, f.send("POST", path, body(50), jsonHeader).wantProblem(t, 413, "too-large"), largeBodies*maxBody)
	}
}

func TestATransactionWithElseHasTheLimitOfOneEntry(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	sets := repeated(17, `{"set":{"key":"{a}%d","value":"`+strings.Repeat("v", 1<<20)+`"}}`)
	r := f.send("POST", "/-/transactions", `{"if":[{"key":"{a}","version":5}],"else":`+sets+`}`, jsonHeader)
	wantFigure(t, r.wantProblem(t, 413, "too-large"), op.MaxPayload)
	if _, found := f.value("{a}0"); found {
		t.Error("the refused transaction has written")
	}
}

func TestABusyNodeNamesItsLimit(t *testing.T) {
	t.Parallel()
	const requests, memory = 3, 1 << 20
	f := startFront(t, Config{MaxRequests: requests, Memory: budget.New(memory)})
	wantFigure(t, f.send("POST", "/-/set", `{"items":`+repeated(7000, `{"key":"%d"}`)+`}`, jsonHeader).wantProblem(t, 429, "busy"), memory)
	for range requests {
		f.server.slots <- struct{}{}
		defer func() { <-f.server.slots }()
	}
	wantFigure(t, f.send("GET", "/k", "").wantProblem(t, 429, "busy"), requests)
}
