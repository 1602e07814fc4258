package httpapi

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/sealed"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/saga"
)

// bodies are a good body of each action that takes one, by its id.
var bodies = map[string]string{
	"getMany": `{"keys":["k"]}`, "setMany": `{"items":[{"key":"k","value":"v"}]}`, "deleteMany": `{"keys":["k"]}`,
	"transact": `{"then":[{"set":{"key":"k","value":"v"}}]}`, "add": `{}`, "set": `{"value":"v"}`, "put": "v", "command": `{"name":"rpush","args":["v"]}`,
	"lock": `{}`, "reserve": `{}`, "begin": `{}`, "take": `{"rate":5}`, "renewLock": `{"token":TOKEN}`, "confirm": `{"token":TOKEN}`, "complete": `{"token":TOKEN,"value":"v"}`,
	"push": `{}`, "pauseQueue": `{}`, "claim": `{}`, "settle": `{"job":JOB,"token":TOKEN,"outcome":"done"}`, "changeJobs": `{"change":"retry"}`,
	"takeEvents": `{"group":"g"}`, "settleEvents": `{"receipt":"RECEIPT"}`, "correctSaga": `{"id":"17","correction":"retry"}`,
}

// receipt takes an event of the outbox k.
func (f *front) receipt() string {
	f.send("POST", "/-/transactions", `{"then":[{"emit":{"outbox":"k","key":"k","value":"v"}}]}`)
	_, receipt, _ := strings.Cut(f.send("POST", "/-/outboxes/k", bodies["takeEvents"]).body, `"receipt":"`)
	return strings.TrimRight(receipt, "\"}\n")
}

// tokenOf takes the lock that an action needs, and returns its token.
func (f *front) tokenOf(r resource) string {
	taken := f.send("POST", strings.Replace(r.path, "{key}", "k", 1), `{}`)
	_, token, _ := strings.Cut(taken.body, `"token":`)
	return strings.TrimRight(token, "}\n")
}

// TestEveryListedStatusIsAnswered brings each action to each status that the table, and
// so the OpenAPI document, lists for it. That no other one is answered is checked by all
// tests, see checkListed.
func TestEveryListedStatusIsAnswered(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, r := range resources() {
		for _, a := range r.actions {
			for _, status := range a.all() {
				t.Run(fmt.Sprintf("%s %s %d", a.method, r.path, status), func(t *testing.T) {
					t.Parallel()
					provoke(t, r, a, status)
				})
			}
		}
	}
}

// failing are the faults of the cluster that lead to a status.
var failing = map[int]op.Error{
	409: {Kind: op.KindConflict, Message: "no number"},
	500: {Kind: 99, Message: "from a newer node"},
	503: {Kind: op.KindUnavailable, Message: "no leader"},
	504: {Kind: op.KindUnknown, Message: "no answer"},
	507: {Kind: op.KindOutOfMemory, Message: "full"},
}

func provoke(t *testing.T, r resource, a action, status int) {
	cfg := Config{MaxBody: 4096}
	f := startFront(t, cfg)
	if a.alone && status == 503 {
		f = serveFront(t, f.node, Config{Cluster: within(t, formingNode{}), Ready: formingNode{}.Starting})
	}
	target := strings.Replace(r.path, "{key}", "k", 1)
	body := bodies[strings.TrimSuffix(a.id, "Reserved")]
	var headers []string
	found := status != 201 && status != 404
	if found && r.keyed() {
		f.put("k", "7", 0)
		if a.id == "elements" || a.id == "command" {
			f.send("DELETE", "/k", "")
			f.send("POST", target, bodies["command"])
		}
	}
	if r.path == "/-/sagas/{key}" && found {
		f.startSaga("k", "17")
		if a.id == "showSaga" && status != 414 && status != 400 {
			target += "?id=17"
		}
	}
	if a.id == "settle" || a.id == "dropQueue" && found {
		f.send("POST", "/-/queues/k", `{}`)
	}
	if a.id == "dropOutbox" && found {
		f.send("POST", "/-/transactions", `{"then":[{"emit":{"outbox":"k","key":"k","value":"v"}}]}`)
	}
	if a.id == "settle" {
		var claimed claimsDocument
		_ = json.Unmarshal([]byte(f.send("POST", target, `{}`).body), &claimed) // else the settlement fails
		body = strings.NewReplacer("JOB", fmt.Sprint(claimed.Jobs[0].Job), "TOKEN", fmt.Sprint(claimed.Jobs[0].Token)).Replace(body)
	}
	if strings.Contains(body, "TOKEN") || len(a.query) == 1 && a.query[0].name == "token" {
		token := f.tokenOf(r)
		if body = strings.Replace(body, "TOKEN", token, 1); body == "" && status != 414 && status != 400 {
			target += "?token=" + token
		}
	}
	if a.id == "settleEvents" {
		body = strings.Replace(body, "RECEIPT", f.receipt(), 1)
	}
	switch status {
	case 400:
		target += "?nonsense=1"
	case 401:
		f.server.cfg.Users.Set([]access.Account{{Name: "ann"}})
	case 403:
		if a.method == "GET" || a.method == "HEAD" {
			f.node.meet(func(op.Request) *op.Error { return &op.Error{Kind: op.KindForbidden, Message: "no right"} })
		} else {
			headers = append(headers, "Origin: https://elsewhere.example", "Sec-Fetch-Site: cross-site")
		}
	case 410:
		gone := struct {
			C string   `codec:"c"`
			A []uint64 `codec:"a"`
		}{C: f.node.Map().Cluster}
		for _, g := range f.node.Map().Groups {
			gone.A = append(gone.A, g.ID, 0, 1)
		}
		target += "?wait=1s&from=" + sealed.Seal("ringraft-cursor.", gone)
	case 304:
		headers = append(headers, "If-None-Match: *")
	case 412:
		headers = append(headers, `If-Match: "4711"`)
	case 413:
		body = strings.Repeat(" ", 5000*largeBodies)
	case 414:
		target += strings.Repeat("k", op.MaxLongKey)
	case 415:
		headers = append(headers, "Content-Encoding: gzip")
	case 422:
		if a.takes == "" {
			headers = append(headers, "Idempotency-Key: used")
			f.send("PUT", "/other", "v", headers...)
		}
		if a.takes == bytesType {
			target += "?keep_ttl=true&ttl=1s"
		}
		body = `{"nonsense":1}`
	case 421:
		target = "http://elsewhere.example" + target
	case 429:
		for range cap(f.server.slots) {
			f.server.slots <- struct{}{}
			f.server.waiting <- struct{}{}
		}
		defer func() {
			for range cap(f.server.slots) {
				<-f.server.slots
				<-f.server.waiting
			}
		}()
	case 409, 500, 503, 504, 507:
		fault := failing[status]
		f.node.meet(func(r op.Request) *op.Error {
			if status == 504 && op.Has(r.Op, op.ReadOnly) { // only writes have unknown outcomes
				return nil
			}
			return &fault
		})
		if !a.alone && (status == 503 || status == 504) { // which a front tells when the time is over
			cfg.RequestTimeout = 200 * time.Millisecond
			f = serveFront(t, f.node, cfg)
		}
	}
	got := f.send(a.method, target, body, headers...)
	if got.status != status {
		t.Fatalf("status %d, %s", got.status, got.body)
	}
	later := status == 429 || status == 503
	if (got.header.Get("Retry-After") != "") != later {
		t.Errorf("Retry-After %q", got.header.Get("Retry-After"))
	}
	if problem := got.header.Get("Content-Type") == problemType; problem != (status >= 400) {
		t.Errorf("Content-Type %q", got.header.Get("Content-Type"))
	}
}

func TestEveryKindOfErrorHasAStatus(t *testing.T) {
	t.Parallel()
	for kind := op.KindInvalid; kind <= op.KindFenced; kind++ {
		if _, known := failures[kind]; !known {
			t.Errorf("kind %d is not in the table", kind)
		}
	}
}

func TestOpenAPIDescribesTheTable(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	r := f.send("GET", "/-/openapi.json", "")
	if r.status != 200 || r.header.Get("Content-Type") != jsonType {
		t.Fatalf("%+v", r)
	}
	var doc struct {
		OpenAPI string
		Paths   map[string]map[string]struct {
			OperationID string `json:"operationId"`
			Responses   map[string]struct{ Description string }
			Parameters  []struct{ Name, In string }
		}
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := json.Unmarshal([]byte(r.body), &doc); err != nil {
		t.Fatal(err)
	}
	if doc.OpenAPI != "3.1.0" {
		t.Errorf("version %q", doc.OpenAPI)
	}
	ids := map[string]bool{}
	count := 0
	for _, r := range resources() {
		for _, a := range r.actions {
			count++
			o, ok := doc.Paths[r.path][strings.ToLower(a.method)]
			if !ok || o.OperationID != a.id || ids[a.id] {
				t.Errorf("%s %s: %+v, ok %v; want the id %s, once", a.method, r.path, o, ok, a.id)
			}
			ids[a.id] = true
			if len(o.Responses) != len(a.all()) {
				t.Errorf("%s: %d responses, want %v", a.id, len(o.Responses), a.all())
			}
		}
	}
	described := 0
	for _, methods := range doc.Paths {
		described += len(methods)
	}
	if described != count {
		t.Errorf("%d methods described, want %d", described, count)
	}
	for _, reference := range strings.Split(r.body, `"#/components/schemas/`)[1:] {
		name, _, _ := strings.Cut(reference, `"`)
		if _, ok := doc.Components.Schemas[name]; !ok {
			t.Errorf("the schema %s is missing", name)
		}
	}
	for name, example := range map[string]any{
		"Set": document.Record{}, "Value": document.ValueField{}, "Version": versionDocument{}, "Keys": keysDocument{}, "Items": itemsDocument{},
		"Pairs": pairsDocument{}, "Versions": versionsDocument{}, "Deleted": deletedDocument{}, "Page": pageDocument{},
		"Addition": document.Add{}, "Number": numberDocument{}, "Transaction": document.Transaction{},
		"Operation": document.Operation{}, "Outcome": outcomeDocument{},
		"Command": commandDocument{}, "Answer": document.Answer{}, "Elements": elementsDocument{},
		"Events": eventsDocument{}, "Ask": askDocument{}, "Grant": grantDocument{}, "Lease": leaseDocument{}, "Places": placesDocument{}, "Locks": locksDocument{},
		"Hold": holdDocument{}, "Confirmation": confirmDocument{}, "Beginning": beginDocument{}, "Work": workDocument{}, "Completion": completeDocument{},
		"Take": takeDocument{}, "Taken": takenDocument{},
		"Job": jobDocument{}, "Pushed": pushedDocument{}, "Queue": queueDocument{}, "Queues": queuesDocument{}, "Pause": pauseDocument{}, "Claim": claimDocument{},
		"Jobs": claimsDocument{}, "Settlement": settleDocument{}, "JobPage": jobPageDocument{}, "JobChange": jobChangeDocument{}, "Count": countDocument{},
		"Outboxes": outboxesDocument{}, "Outbox": outboxDocument{}, "Sagas": sagasDocument{}, "Saga": saga.Document{}, "Correction": correctionDocument{},
	} {
		wantProperties(t, name, doc.Components.Schemas[name].Properties, reflect.TypeOf(example))
	}
}

// wantProperties compares a schema with the type of the document, and what is in it.
func wantProperties(t *testing.T, name string, properties map[string]any, doc reflect.Type) {
	t.Helper()
	fields := jsonFields(doc)
	var got, want []string
	for property := range properties {
		got = append(got, property)
	}
	for field := range fields {
		want = append(want, field)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s: properties %v, fields %v", name, got, want)
	}
	for field, inner := range fields {
		schema, _ := properties[field].(map[string]any)
		if items, ok := schema["items"].(map[string]any); ok {
			schema = items
		}
		if nested, ok := schema["properties"].(map[string]any); ok {
			wantProperties(t, name+"."+field, nested, inner)
		}
	}
}

// jsonFields returns the fields of a struct as JSON has them, with the struct in each.
func jsonFields(doc reflect.Type) map[string]reflect.Type {
	fields := map[string]reflect.Type{}
	for i := range doc.NumField() {
		f := doc.Field(i)
		inner := f.Type
		for inner.Kind() == reflect.Pointer || inner.Kind() == reflect.Slice {
			inner = inner.Elem()
		}
		if f.Anonymous {
			for name, t := range jsonFields(inner) {
				fields[name] = t
			}
			continue
		}
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		fields[name] = inner
	}
	return fields
}

func TestPagesOfOthersMayNotWrite(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	const origin = "Origin: https://elsewhere.example"
	for _, method := range []string{"POST", "PUT", "DELETE"} {
		c.send(method, "/k", `{"value":"v"}`, origin).wantProblem(t, 403, "origin")
	}
	for _, r := range []reply{c.send("OPTIONS", "/k", "", origin, "Access-Control-Request-Method: PUT"), c.send("GET", "/k", "", origin)} {
		for name := range r.header {
			if strings.HasPrefix(name, "Access-Control") {
				t.Errorf("%s is there, and CORS is off", name)
			}
		}
	}
}

func TestPagesOfAllowedOrigins(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{Origins: []string{"https://app.example"}})
	c := f.dial()
	const origin = "Origin: https://app.example"
	r := c.send("OPTIONS", "/k", "", origin, "Access-Control-Request-Method: PUT", "Access-Control-Request-Headers: if-match")
	for name, want := range map[string]string{
		"Access-Control-Allow-Origin": "https://app.example", "Access-Control-Allow-Methods": "PUT", "Access-Control-Allow-Headers": "if-match",
	} {
		if got := r.header.Get(name); r.status != 204 || got != want {
			t.Errorf("%s: %q, want %q (status %d)", name, got, want, r.status)
		}
	}
	if r := c.send("PUT", "/k", "v", origin, "Sec-Fetch-Site: cross-site"); r.status != 201 || r.header.Get("Access-Control-Allow-Origin") == "" {
		t.Errorf("%+v", r)
	}
	c.send("PUT", "/k", "v", "Origin: https://elsewhere.example").wantProblem(t, 403, "origin")
	g := startFront(t, Config{Origins: []string{"*"}})
	if r := g.send("PUT", "/k", "v", "Origin: https://elsewhere.example"); r.status != 201 {
		t.Errorf("%+v", r)
	}
	if _, err := newOrigins([]string{"no origin"}); err == nil {
		t.Error("an origin that is none is taken")
	}
}

func TestCommonHeaders(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	for _, target := range []string{"/k", "/-/scan", "/-/openapi.json", "/-/nothing"} {
		r := f.send("GET", target, "")
		if r.header.Get("X-Content-Type-Options") != "nosniff" || r.header.Get("Content-Length") == "" {
			t.Errorf("%s: %+v", target, r.header)
		}
	}
}

func TestRefusalsOfUsersAreListed(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	f.checkListed("GET", "/k", 401)
	f.checkListed("GET", "/k", 403)
}
