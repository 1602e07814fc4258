package requests

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/op"
)

// Each operation of the native protocol, and each path of HTTP, is in one of these lists. So a new one cannot be left out by mistake.
const (
	codesWithAForm = "get stat mget scan elements set delete expire add mset mdelete txn element"
	// Redis commands, sessions and tools use these, and the Go client has no call for keys that sends only them.
	indirectCodes = `get-txn abort-txn open-session open-session-for close-session series upload inspect mstat get-range splice
		scan-database-0 scan-summaries scan-sizes measure-rule adopt refill replace`
	// Redis has nothing to compare these with: locks, rate limits, idempotency, watches, loads, queues and outboxes.
	codesWithoutOracle = `place held holder show-lock scan-locks acquire renew release fenced take admit once once-rationed
		follow follow-keys await-loads claim-loads renew-loads await-job scan-queues emit take-events read-events show-outbox scan-outboxes`

	pathsWithAForm     = "/{key} /-/counters/{key} /-/collections/{key} /-/get /-/set /-/delete /-/scan /-/transactions"
	indirectPaths      = "/-/kv/{key} /-/health /-/ready /-/openapi.json" // another name of /{key}, and paths without keys
	pathsWithoutOracle = `/-/locks /-/locks/{key} /-/reservations/{key} /-/limits/{key} /-/idempotency/{key} /-/watch
		/-/queues /-/queues/{key} /-/claims/{key} /-/jobs/{key} /-/sagas /-/sagas/{key} /-/outboxes /-/outboxes/{key}`
)

func TestEveryOperationIsListed(t *testing.T) {
	for code := range 256 {
		spec := op.SpecOf(op.Code(code))
		isForClients := (spec.Class == op.ClassRead || spec.Class == op.ClassWrite) && spec.Traits&op.NodesOnly == 0
		if isForClients && !isListed(spec.Name, codesWithAForm, indirectCodes, codesWithoutOracle) {
			t.Errorf("send the operation %s in goclient_test.go, or list it in coverage_test.go", spec.Name)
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
		if !isListed(path, pathsWithAForm, indirectPaths, pathsWithoutOracle) {
			t.Errorf("send the requests for %s in http_test.go, or list it in coverage_test.go", path)
		}
	}
}

func isListed(name string, lists ...string) bool {
	return slices.Contains(strings.Fields(strings.Join(lists, " ")), name)
}
