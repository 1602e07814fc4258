package requests

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// Each operation of the native protocol, and each path of HTTP, is in one of these lists, or a step of a workflow covers it. So a new
// one cannot be left out by mistake.
const (
	codesWithAForm = "get stat mget scan elements set delete expire add mset mdelete txn element"
	// Redis commands, sessions and tools use these, and the Go client has no call for keys that sends only them.
	indirectCodes = `get-txn abort-txn open-session open-session-for close-session series upload inspect mstat get-range splice
		scan-database-0 scan-summaries scan-sizes measure-rule adopt refill replace once`

	pathsWithAForm = "/{key} /-/counters/{key} /-/collections/{key} /-/get /-/set /-/delete /-/scan /-/transactions"
	indirectPaths  = "/-/kv/{key} /-/health /-/ready /-/openapi.json" // another name of /{key}, and paths without keys
)

// coveredByWorkflows returns the names of operations, of commands on queues, and the operation ids of HTTP after "http:".
func coveredByWorkflows() (list string) {
	for _, w := range workflows {
		for _, st := range w.steps {
			list += " " + st.covers
		}
	}
	return list
}

func TestEveryOperationIsListed(t *testing.T) {
	for code := range 256 {
		spec := op.SpecOf(op.Code(code))
		isForClients := (spec.Class == op.ClassRead || spec.Class == op.ClassWrite) && spec.Traits&op.NodesOnly == 0
		if isForClients && !isListed(spec.Name, codesWithAForm, indirectCodes, coveredByWorkflows()) {
			t.Errorf("send the operation %s in goclient_test.go or in a workflow, or list it in coverage_test.go", spec.Name)
		}
	}
	for _, name := range collection.Names() {
		if strings.HasPrefix(name, "queue|") && !isListed(name, coveredByWorkflows()) {
			t.Errorf("send the command %s in a workflow of queues_test.go", name)
		}
	}
}

// checkPaths needs a node, since that describes its paths.
func checkPaths(t *testing.T, r *rig) {
	text, err := r.fetch(r.nodes[0].http, "/-/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	var api struct {
		Paths map[string]map[string]json.RawMessage
	}
	if err := json.Unmarshal(text, &api); err != nil {
		t.Fatal(err)
	}
	for _, path := range slices.Sorted(maps.Keys(api.Paths)) {
		for method, text := range api.Paths[path] {
			var action struct{ OperationID string }
			if json.Unmarshal(text, &action) != nil { // the parameters of the path
				continue
			}
			if !isListed(path, pathsWithAForm, indirectPaths) && !isListed("http:"+action.OperationID, coveredByWorkflows()) {
				t.Errorf("send %s %s (%s) in http_test.go or in a workflow, or list it in coverage_test.go", method, path, action.OperationID)
			}
		}
	}
}

func isListed(name string, lists ...string) bool {
	return slices.Contains(strings.Fields(strings.Join(lists, " ")), name)
}
