package httpapi

import (
	"strings"
	"testing"
)

// TestANodeThatFormsAnswersAtOnce: it is healthy, not ready, and says why.
func TestANodeThatFormsAnswersAtOnce(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	forming := serveFront(t, f.node, Config{Cluster: within(t, formingNode{}), Ready: formingNode{}.Starting})
	c := forming.dial()
	for _, method := range []string{"GET", "HEAD"} {
		if r := c.send(method, "/-/health", ""); r.status != 200 || r.header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s /-/health: %+v", method, r)
		}
		if r := c.send(method, "/-/ready", ""); r.status != 503 || r.header.Get("Retry-After") == "" {
			t.Errorf("%s /-/ready: %+v", method, r)
		}
	}
	for _, target := range []string{"GET /-/ready", "GET /k", "PUT /k", "GET /-/scan", "POST /-/transactions", "DELETE /k"} {
		method, path, _ := strings.Cut(target, " ")
		if r := c.send(method, path, "").wantProblem(t, 503, "not-ready"); !strings.Contains(r.body, "n1 waits for n2") {
			t.Errorf("%s: %s; want the reason", target, r.body)
		}
	}
	if r := c.send("GET", "/-/openapi.json", ""); r.status != 200 {
		t.Errorf("the description: %+v", r)
	}
	for _, target := range []string{"/-/health", "/-/ready"} {
		f.send("GET", target, "").want(t, 200, `{"status":"ok"}`)
	}
}
