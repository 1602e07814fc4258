package httpapi

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// TestAReadFromMemoryHasTheAnswerOfTheCluster sends each request twice. The second time, the node answers no lookup.
func TestAReadFromMemoryHasTheAnswerOfTheCluster(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	values := map[string]string{"text": "a \"b\" <c>\x01 é", "empty": "", "bytes": "\xff\x00", "long": strings.Repeat("v", 300_000)}
	for key, value := range values {
		f.put(key, value, 0)
	}
	f.send("PUT", "/page", "<p>", "Content-Type: text/html")
	f.send("POST", "/-/collections/list", `{"name":"rpush","args":["x"]}`)
	readAll := func() (all []reply) {
		c := f.dial()
		for _, key := range []string{"text", "empty", "bytes", "long", "page", "list", "absent"} {
			for _, query := range []string{"", "?read=local", "?read=session", "?read=available"} {
				for _, accept := range []string{asIs, "Accept: */*"} {
					r := c.send("GET", "/"+key+query, "", accept)
					r.header.Del("Date")
					if r.status == http.StatusOK && r.header.Get(sessionHeader) == "" {
						t.Errorf("%s%s has no session token", key, query)
					}
					r.header.Del(sessionHeader) // the log may have grown
					all = append(all, r)
				}
			}
		}
		return all
	}
	fromMemory := readAll()
	if f.node.lookedUp.Load() == 0 {
		t.Fatal("no read was answered from memory")
	}
	f.node.meet(func(op.Request) *op.Error { return nil })
	for i, want := range readAll() {
		if got := fromMemory[i]; !reflect.DeepEqual(got, want) {
			t.Errorf("request %d: from memory %d %v %.80q, from the cluster %d %v %.80q", i, got.status, got.header, got.body, want.status, want.header, want.body)
		}
	}
	for _, key := range []string{"text", "empty"} {
		var doc struct{ Value *string }
		r := f.send("GET", "/"+key, "")
		if err := json.Unmarshal([]byte(r.body), &doc); err != nil || doc.Value == nil || *doc.Value != values[key] {
			t.Errorf("%s: %q, %v", key, r.body, err)
		}
	}
}

// TestARequestWithoutItsClientFreesItsPlace: during an outage, clients that give up must not keep others out.
func TestARequestWithoutItsClientFreesItsPlace(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{RequestTimeout: time.Hour})
	f.node.meet(func(op.Request) *op.Error { return silence })
	c := f.dial()
	c.write("GET /k HTTP/1.1\r\nHost: localhost\r\n\r\n")
	waitFor(t, "the request", func() bool { return len(f.server.slots) == 1 })
	c.conn.Close()
	waitFor(t, "its end", func() bool { return len(f.server.slots) == 0 })
}
