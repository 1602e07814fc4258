package fronts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
)

// TestLargestTransactionsPassAllFronts: 64 MiB in one group and in many, and a script on a million elements.
func TestLargestTransactionsPassAllFronts(t *testing.T) {
	suite.OnlyLong(t, "it writes 128 MiB")
	c, web := startFronts(t)
	native, value := c.Client, bytes.Repeat([]byte("x"), 1<<20)
	var txn client.Txn
	var then []any
	for i := range 97 {
		txn.Then = append(txn.Then, client.SetOp(fmt.Sprint("{native}", i), value))
		then = append(then, map[string]any{"set": map[string]string{"key": fmt.Sprint("http", i), "value": string(value)}})
	}
	if _, err := native.Txn(t.Context(), txn); err == nil || !strings.Contains(err.Error(), fmt.Sprint("the limit is ", op.MaxTxnBytes)) {
		t.Errorf("97 MiB: %v, want the limit", err)
	}
	if res, err := native.Txn(t.Context(), client.Txn{Then: txn.Then[:64]}); err != nil || !res.Met {
		t.Errorf("64 MiB: %v", err)
	}
	post := func(path, body string) string {
		res, err := http.Post("http://"+web[0]+path, "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		answer, _ := io.ReadAll(res.Body)
		if res.StatusCode != http.StatusOK {
			t.Errorf("%d bytes to %s: %s %.300s", len(body), path, res.Status, answer)
		}
		return string(answer)
	}
	body, _ := json.Marshal(map[string]any{"then": then[:64]})
	post("/-/transactions", string(body))
	many := func(list, element string) string {
		elements := make([]string, op.MaxTxnKeys)
		for i := range elements {
			elements[i] = fmt.Sprintf(element, i)
		}
		return `{"` + list + `":[` + strings.Join(elements, ",") + "]}"
	}
	post("/-/transactions", many("then", `{"set":{"key":"k%d","value":"1"}}`))
	post("/-/set", many("items", `{"key":"k%d","value":"2"}`))
	if answer := post("/-/delete", many("keys", `"k%d"`)); !strings.Contains(answer, `"deleted":200000`) {
		t.Errorf("deleting 200,000 keys over HTTP: %.100s", answer)
	}
	conn := redisconn.Dial(t, c.Nodes[0].RESP)
	for _, step := range [][2]string{
		{`return redis.call("dbsize") + #redis.call("get", "{native}63") + #redis.call("get", "http63")`, ":2097280\r"},
		{`local t = {} for i = 1, 1000 do t[i] = i end for i = 1, 1000 do redis.call("rpush", "l", unpack(t)) end return redis.call("llen", "l")`, ":1000000\r"},
		{`return #redis.call("lrange", "l", 0, -1)`, ":1000000\r"},
		{`for i = 1, 200000 do redis.call("set", i, i) end return 1`, ":1\r"},
	} {
		if got := conn.Must(t, "EVAL", step[0], "0"); !strings.HasPrefix(got, step[1]) {
			t.Errorf("%s: %.200q, want %q", step[0], got, step[1])
		}
	}
}
