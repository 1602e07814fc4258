package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/sys/usage"
)

// resource is a path or a pattern of paths, with its methods.
type resource struct {
	path    string // as OpenAPI writes it
	actions []action
}

const keyInPath = "{key}"

// keyed reports whether a key ends the path.
func (r *resource) keyed() bool { return strings.HasSuffix(r.path, keyInPath) }

// prefix is how the decoded path begins, without its first slash. If the resource is keyed, the key follows.
func (r *resource) prefix() string { return strings.TrimSuffix(r.path[1:], keyInPath) }

// action is what a method does with a resource, and how it is documented.
type action struct {
	method  string
	id      string // of the operation in the OpenAPI document
	summary string
	large   bool // its body may have largeBodies times MaxBody
	query   []parameter
	headers []parameter
	takes   string // the schema of the JSON body, bytesType for any bytes, "" for none
	gives   string // the schema of the JSON answer, "" for none
	raw     bool   // the answer can be the value's bytes, too
	writes  bool   // it takes an idempotency key
	waits   bool   // it may wait for something to happen, and limits its time itself, see patient
	alone   bool   // the node answers by itself, whether there is a cluster or not
	// statuses are those that it answers, besides what every action may: see common.
	statuses []int
	serve    func(*call) (answer, *problem)
	usage    *usage.Counts // set by NewServer
}

// takesHeader reports whether the table lists a header for the action.
func (a *action) takesHeader(name string) bool {
	return slices.ContainsFunc(a.headers, func(p parameter) bool { return p.name == name })
}

// common are the statuses that every action may answer; see all.
var common = []int{http.StatusBadRequest, http.StatusMisdirectedRequest}

// parameter is a parameter of the query, or a header.
type parameter struct {
	name string
	doc  string
}

// resources returns the table of all there is.
func resources() []resource {
	return slices.Concat(nodeResources(), severalKeys(), coordination(), queueResources(), sagaResources(), []resource{
		{path: "/-/counters/{key}", actions: []action{
			{
				method: http.MethodPost, id: "add", summary: "Add to the integer at a key, which counts as 0 if it is missing.",
				headers: conditionalHeaders(writeHeaders()), writes: true, takes: "Addition", gives: "Number",
				statuses: writeStatuses(200, 412, 414), serve: withDocument((*call).add),
			},
		}},
		{path: "/-/collections/{key}", actions: []action{
			{
				method: http.MethodGet, id: "elements", summary: "A page of the elements of a hash, list, set, sorted set or stream.",
				query:   append(readParameters(), parameter{"cursor", "the cursor from the previous page"}, parameter{"limit", "elements in the page, 1 to 1000; default: 100"}),
				headers: conditionalHeaders(readHeaders()), gives: "Elements", statuses: []int{200, 304, 404, 409, 412, 414, 500, 503}, serve: (*call).elements,
			},
			{
				method: http.MethodPost, id: "command", summary: "Run a Redis command on a hash, list, set, sorted set or stream.",
				headers: conditionalHeaders(writeHeaders()), writes: true, takes: "Command", gives: "Answer",
				statuses: writeStatuses(200, 412, 414), serve: withDocument((*call).command),
			},
		}},
		{path: "/-/kv/{key}", actions: keyActions("Reserved")},
		{path: "/{key}", actions: keyActions("")},
	})
}

// nodeResources are about the node that is asked.
func nodeResources() []resource {
	return []resource{
		{path: "/-/openapi.json", actions: []action{
			{method: http.MethodGet, id: "describe", summary: "This document.", gives: "Document", alone: true, statuses: []int{200}, serve: (*call).describe},
		}},
		{path: "/-/health", actions: probe("health", "200 while the process serves HTTP.", []int{200}, (*call).health)},
		{path: "/-/ready", actions: probe("ready", "200 if the node takes requests for all groups, else 503 with the reason.", []int{200, 503}, (*call).ready,
			parameter{"stop", "without a value: 200 only if this node may stop now"})},
	}
}

// severalKeys are what can be done with more than one key.
func severalKeys() []resource {
	return []resource{
		{path: "/-/get", actions: []action{
			{
				method: http.MethodPost, id: "getMany", summary: "Read several keys: those of one group at one instant.",
				query: readParameters(), headers: readHeaders(), takes: "Keys", gives: "Items",
				statuses: []int{200, 413, 415, 422, 500, 503}, serve: withDocument((*call).getMany),
			},
		}},
		{path: "/-/set", actions: []action{
			{
				method: http.MethodPost, id: "setMany", summary: "Put several values, all or none of them.",
				headers: writeHeaders(), writes: true, takes: "Pairs", gives: "Versions", large: true,
				statuses: writeStatuses(200), serve: withDocument((*call).setMany),
			},
		}},
		{path: "/-/delete", actions: []action{
			{
				method: http.MethodPost, id: "deleteMany", summary: "Remove several keys, all or none of them.",
				headers: writeHeaders(), writes: true, takes: "Keys", gives: "Deleted", large: true,
				statuses: writeStatuses(200), serve: withDocument((*call).deleteMany),
			},
		}},
		{path: "/-/transactions", actions: []action{
			{
				method: http.MethodPost, id: "transact", summary: "Compare and change several keys in one step.",
				headers: writeHeaders(), writes: true, takes: "Transaction", gives: "Outcome", large: true,
				statuses: writeStatuses(200), serve: withDocument((*call).transact),
			},
		}},
		{path: "/-/scan", actions: []action{
			{
				method: http.MethodGet, id: "scan", summary: "A page of the keys with a prefix, in no particular order.",
				query: append(readParameters(), parameter{"prefix", "of the keys"}, parameter{"cursor", "the cursor from the previous page"},
					parameter{"limit", "keys in the page, 1 to 1000; default: 100"}, parameter{"values", "true: with the values"}),
				headers: readHeaders(), gives: "Page", statuses: []int{200, 500, 503}, serve: (*call).scan,
			},
		}},
		{path: "/-/watch", actions: []action{
			{
				method: http.MethodGet, id: "watch", summary: "The next changes of keys, or a stream of them with Accept: text/event-stream.",
				query: watchParameters(), headers: []parameter{{"Last-Event-ID", "as the parameter from"}}, gives: "Events", waits: true,
				statuses: []int{200, 410, 500, 503}, serve: (*call).watch,
			},
		}},
	}
}

// coordination is all that has a lease or a limit.
func coordination() []resource {
	return []resource{
		{path: "/-/locks", actions: []action{
			{method: http.MethodGet, id: "listLocks", summary: "The locks that are held, up to 1000.", query: []parameter{{"prefix", "of the names"}}, gives: "Locks", statuses: []int{200, 500, 503}, serve: (*call).listLocks},
		}},
		{path: "/-/locks/{key}", actions: []action{
			{method: http.MethodPost, id: "lock", summary: "Take a lock, and wait for it if asked.", takes: "Ask", gives: "Grant", waits: true, statuses: coordinationStatuses(), serve: withDocument((*call).lock)},
			{method: http.MethodPut, id: "renewLock", summary: "Extend the lease of a lock.", takes: "Lease", gives: "Grant", statuses: coordinationStatuses(), serve: withDocument((*call).renewLock)},
			{method: http.MethodGet, id: "showLock", summary: "Who holds a lock, and who waits for it.", gives: "Places", statuses: []int{200, 414, 500, 503}, serve: (*call).showLock},
			{method: http.MethodDelete, id: "unlock", summary: "Release a lock.", query: tokenParameter(), statuses: releaseStatuses(), serve: (*call).unlock},
		}},
		{path: "/-/reservations/{key}", actions: []action{
			{method: http.MethodPost, id: "reserve", summary: "Create a reservation.", headers: fenceParameter(), takes: "Hold", gives: "Grant", statuses: coordinationStatuses(), serve: withDocument((*call).reserve)},
			{method: http.MethodPut, id: "confirm", summary: "Confirm a reservation, and apply the effects atomically.", headers: fenceParameter(), takes: "Confirmation", gives: "Grant", statuses: coordinationStatuses(), serve: withDocument((*call).confirm)},
			{method: http.MethodGet, id: "showReservation", summary: "Who holds it.", gives: "Places", statuses: []int{200, 414, 500, 503}, serve: (*call).showLock},
			{method: http.MethodDelete, id: "cancel", summary: "Cancel a reservation.", query: tokenParameter(), statuses: releaseStatuses(), serve: (*call).unlock},
		}},
		{path: "/-/idempotency/{key}", actions: []action{
			{method: http.MethodPost, id: "begin", summary: "Begin idempotent work.", takes: "Beginning", gives: "Work", statuses: coordinationStatuses(), serve: withDocument((*call).begin)},
			{method: http.MethodPut, id: "complete", summary: "Store the work's result, and apply its effects atomically.", headers: fenceParameter(), takes: "Completion", gives: "Grant", statuses: coordinationStatuses(), serve: withDocument((*call).complete)},
			{method: http.MethodDelete, id: "fail", summary: "Release the work for another attempt.", query: tokenParameter(), statuses: releaseStatuses(), serve: (*call).fail},
		}},
		{path: "/-/outboxes", actions: []action{
			{method: http.MethodGet, id: "listOutboxes", summary: "The names of the outboxes, up to 1000.", query: []parameter{{"prefix", "of the names"}}, gives: "Outboxes", statuses: []int{200, 500, 503}, serve: (*call).listOutboxes},
		}},
		{path: "/-/outboxes/{key}", actions: []action{
			{method: http.MethodPost, id: "takeEvents", summary: "Take events of an outbox for a consumer group, and wait for them if asked.", takes: "EventsAsk", gives: "EventsTaken", waits: true, statuses: []int{200, 409, 413, 414, 415, 422, 500, 503, 507}, serve: withDocument((*call).takeEvents)},
			{method: http.MethodPut, id: "settleEvents", summary: "Acknowledge events.", takes: "EventsSettled", statuses: writeStatuses(204, 414), serve: withDocument((*call).settleEvents)},
			{method: http.MethodGet, id: "showOutbox", summary: "The number of events, and each consumer group's backlog.", gives: "Outbox", statuses: []int{200, 414, 500, 503}, serve: (*call).showOutbox},
			{method: http.MethodDelete, id: "dropOutbox", summary: "Remove an outbox with all its events, or forget one consumer group.", query: []parameter{{"group", "to forget; the events stay"}}, statuses: []int{204, 404, 414, 500, 503, 504}, serve: (*call).dropOutbox},
		}},
		{path: "/-/limits/{key}", actions: []action{
			{method: http.MethodPost, id: "take", summary: "Take units from a rate limit.", headers: fenceParameter(), takes: "Take", gives: "Taken", statuses: coordinationStatuses(), serve: withDocument((*call).take)},
		}},
	}
}

// coordinationStatuses are those of locks and what is built on them.
func coordinationStatuses() []int { return writeStatuses(200, 414) }

func releaseStatuses() []int { return []int{204, 409, 414, 500, 503, 504} }

func tokenParameter() []parameter { return []parameter{{"token", "that came with it"}} }

// keyActions are what can be done with a key. The suffix tells their ids apart.
func keyActions(suffix string) []action {
	get := action{
		method: http.MethodGet, id: "get" + suffix, summary: "Read a key.",
		query: readParameters(), headers: append(conditionalHeaders(readHeaders()), parameter{"Accept", "application/octet-stream: the value's bytes, with the media type that they came with"}),
		gives: "Value", raw: true, statuses: []int{200, 304, 404, 409, 412, 414, 500, 503}, serve: (*call).get,
	}
	head := get
	head.method, head.id, head.summary = http.MethodHead, "head"+suffix, "Read a key, without its value."
	return []action{
		get, head,
		{
			method: http.MethodPost, id: "set" + suffix, summary: "Put a value, given in JSON.",
			headers: conditionalHeaders(writeHeaders()), writes: true, takes: "Set", gives: "Version",
			statuses: writeStatuses(200, 201, 412, 414), serve: withDocument((*call).set),
		},
		{
			method: http.MethodPut, id: "put" + suffix, summary: "Put a value, given as it is; its media type is kept.",
			query: []parameter{
				{"ttl", "how long it lives, as 30s or 1h30m; default: no expiry"}, {"keep_ttl", "true: as long as the value that it replaces"},
				{"protect", "true: it is never evicted"},
			},
			headers: conditionalHeaders(writeHeaders()), writes: true, takes: bytesType, gives: "Version",
			statuses: writeStatuses(200, 201, 412, 414), serve: (*call).put,
		},
		{
			method: http.MethodDelete, id: "delete" + suffix, summary: "Remove a key.",
			headers: conditionalHeaders(writeHeaders()), writes: true,
			statuses: []int{204, 404, 409, 412, 414, 422, 500, 503, 504, 507}, serve: (*call).delete,
		},
	}
}

func readParameters() []parameter {
	return []parameter{{"read", "how old the answer may be: fresh, available, linearizable, session, bounded=AGE or local. Default: fresh"}}
}

func readHeaders() []parameter {
	return []parameter{{levelHeader, "as the parameter read"}, sessionParameter()}
}

func writeHeaders() []parameter {
	return append(fenceParameter(), sessionParameter(), parameter{keyHeader, "a name for this request, under which it is done once"},
		parameter{expiresHeader, "how long the name is remembered, as 1h; default: 24h"})
}

func fenceParameter() []parameter {
	return []parameter{{fenceHeader, "NAME=TOKEN: fail unless this token of the lock is the newest"}}
}

func sessionParameter() parameter {
	return parameter{sessionHeader, "what the caller has seen: the header of this name of an earlier answer"}
}

func conditionalHeaders(headers []parameter) []parameter {
	return append(headers, parameter{"If-Match", "entity tags, one of which the key must have; or *"},
		parameter{"If-None-Match", "entity tags, none of which the key may have; or *"})
}

// writeStatuses are the statuses of a write with a body, and those given.
func writeStatuses(more ...int) []int { return append(more, 409, 413, 415, 422, 500, 503, 504, 507) }

// find returns the resource of a decoded path without its first slash, and the key in
// it. What starts with -/ is the front's own, also where it came percent-encoded.
func find(all []resource, path string) (r *resource, key string) {
	own := strings.HasPrefix(path, "-/")
	for i := range all {
		r := &all[i]
		rest, ok := strings.CutPrefix(path, r.prefix())
		if ok && (r.prefix() != "") == own && (r.keyed() || rest == "") {
			return r, rest
		}
	}
	return nil, ""
}

func (r *resource) action(method string) *action {
	for i := range r.actions {
		if r.actions[i].method == method {
			return &r.actions[i]
		}
	}
	return nil
}

// allow returns the methods, as the header Allow lists them.
func (r *resource) allow() string {
	var methods []string
	for _, a := range r.actions {
		methods = append(methods, a.method)
	}
	return strings.Join(append(methods, http.MethodOptions), ", ")
}
