package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// TestQueues: a worker in any language claims jobs, and settles them with their effects.
func TestQueues(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	claim := func(body string, jobs int) (all []claimedDocument) {
		t.Helper()
		var doc claimsDocument
		r := c.send("POST", "/-/claims/a%2Fb", body)
		if err := json.Unmarshal([]byte(r.body), &doc); err != nil || r.status != 200 || len(doc.Jobs) != jobs {
			t.Fatalf("claiming: %d %s, want %d jobs", r.status, r.body, jobs)
		}
		return doc.Jobs
	}
	c.send("POST", "/-/queues/a%2Fb", `{"value":"one","id":"x"}`)
	if r := c.send("POST", "/-/queues/a%2Fb", `{"value":"again","id":"x"}`); !strings.Contains(r.body, `"existed":true`) {
		t.Errorf("a job with an id that there is: %s", r.body)
	}
	c.send("POST", "/-/queues/a%2Fb", `{"value":"two","limit":1}`).wantProblem(t, 429, "queue-full")
	c.send("POST", "/-/queues/a%2Fb", `{"value":"two","priority":1000}`).wantProblem(t, 422, "invalid")
	c.send("POST", "/-/queues/a%2Fb", `{"schedule":"s","cron":"no"}`).wantProblem(t, 422, "invalid")
	late := claim(`{"lease":"1ms","worker":"w"}`, 1)[0]
	job := claim(`{"wait":"5s"}`, 1)[0]
	settle := func(j claimedDocument, rest string) reply {
		return c.send("PUT", "/-/claims/a%2Fb", fmt.Sprintf(`{"job":%d,"token":%d,%s}`, j.Job, j.Token, rest))
	}
	settle(late, `"outcome":"done","effects":[{"set":{"key":"k","value":"late"}}]`).wantProblem(t, 409, "fenced")
	settle(job, `"outcome":"never"`).wantProblem(t, 422, "invalid")
	settle(job, `"outcome":"extend","time":"1m"`).want(t, 200, fmt.Sprintf(`{"token":%d}`, job.Token))
	settle(job, `"outcome":"dead","reason":"no such user","effects":[{"set":{"key":"k","value":"sent"}}]`).want(t, 200, fmt.Sprintf(`{"token":%d}`, job.Token))
	if v, _ := f.value("k"); v != "sent" {
		t.Errorf("the effect is %q", v)
	}
	if r := c.send("GET", "/-/jobs/a%2Fb", ""); !strings.Contains(r.body, `"reason":"no such user"`) || !strings.Contains(r.body, `"value":"one"`) {
		t.Errorf("dead jobs: %s", r.body)
	}
	c.send("PUT", "/-/queues/a%2Fb", `{"paused":true}`).want(t, 200, `{"paused":true}`)
	c.send("POST", "/-/jobs/a%2Fb", `{"change":"retry"}`).want(t, 200, `{"jobs":1}`)
	claim(`{"jobs":10}`, 0)
	want := `{"key":"a/b","ready":1,"delayed":0,"claimed":0,"behind":0,"dead":0,"done":0,"paused":true}`
	c.send("GET", "/-/queues/a%2Fb", "").want(t, 200, want)
	c.send("GET", "/-/queues?prefix=a", "").want(t, 200, `{"queues":[`+want+`]}`)
	c.send("DELETE", "/-/queues/a%2Fb", "").want(t, 204, "")
	c.send("DELETE", "/-/queues/a%2Fb", "").wantProblem(t, 404, "not-found")
}
