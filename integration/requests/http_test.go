package requests

// The forms of HTTP.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/document"
)

// object is a JSON object in a request.
type object map[string]any

// response has the fields of all responses.
type response struct {
	document.Answer
	Key     string
	Items   []response
	Results []response
	Next    string

	refusal *redis.Reply // if the status is a failure, except 404
}

// callHTTP sends a request. Its body is a raw value, or an object, or nil.
func (r *rig) callHTTP(front *node, method, path string, body any) (res response, err error) {
	req, err := newHTTPRequest(method, "http://"+front.http+path, body)
	if err != nil {
		return res, err
	}
	head, text, err := r.exchange(req)
	if err != nil {
		return res, err
	}
	switch status := head.StatusCode; {
	case status == http.StatusNotFound:
		return res, nil
	case status == http.StatusGatewayTimeout:
		res.refusal = new(failure("UNKNOWN", string(bytes.TrimSpace(text))))
	case status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests:
		res.refusal = new(failure("TRYAGAIN", string(bytes.TrimSpace(text))))
	case status >= http.StatusBadRequest:
		res.refusal = new(failure("ERR", string(bytes.TrimSpace(text))))
	}
	res.Found = true // unless the body says otherwise
	if res.refusal != nil || len(text) == 0 {
		return res, nil
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&res)
	return res, err
}

func newHTTPRequest(method, target string, body any) (*http.Request, error) {
	switch body := body.(type) {
	case nil:
		return http.NewRequest(method, target, nil)
	case string:
		return http.NewRequest(method, target, strings.NewReader(body))
	}
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequest(method, target, bytes.NewReader(text))
	if err == nil {
		req.Header.Set("Content-Type", "application/json")
	}
	return req, err
}

// fields returns those that describe an operation, without its key.
func (o operation) fields() object {
	fields := object{}
	switch o.verb {
	case setVerb:
		fields["value"] = o.value
	case addVerb:
		fields["delta"] = o.delta
	case commandVerb:
		fields["name"] = o.name
		fields["args"] = o.args
	}
	if o.ttl > 0 {
		fields["ttl"] = o.ttl.String()
	}
	return fields
}

func (o operation) fieldsWithKey() object {
	fields := o.fields()
	fields["key"] = o.key
	return fields
}

// resource returns the request for one operation. A value is sent raw, or with a TTL in JSON.
func (o operation) resource() (method, path string, body any) {
	key := url.PathEscape(o.key)
	switch {
	case o.verb == getVerb:
		return http.MethodGet, "/" + key, nil
	case o.verb == statVerb:
		return http.MethodHead, "/" + key, nil
	case o.verb == deleteVerb:
		return http.MethodDelete, "/" + key, nil
	case o.verb == setVerb && o.ttl == 0:
		return http.MethodPut, "/" + key, o.value
	case o.verb == setVerb:
		return http.MethodPost, "/" + key, o.fields()
	case o.verb == addVerb:
		return http.MethodPost, "/-/counters/" + key, o.fields()
	}
	return http.MethodPost, "/-/collections/" + key, o.fields()
}

// httpCalls sends one request for each operation.
func httpCalls(r *rig, front *node, operations []operation) ([]redis.Reply, error) {
	return callEach(operations, func(o operation) (redis.Reply, error) {
		method, path, body := o.resource()
		res, err := r.callHTTP(front, method, path, body)
		if res.refusal != nil {
			return *res.refusal, nil
		}
		return o.reply(res.Answer), err
	})
}

// httpTxn sends one transaction. It also compares each key that the trial has created.
func httpTxn(r *rig, front *node, operations []operation) ([]redis.Reply, error) {
	compares := []object{}
	for _, key := range presentKeys(operations) {
		compares = append(compares, object{"key": key, "present": true})
	}
	var then []object
	for _, o := range operations {
		then = append(then, object{string(o.verb): o.fieldsWithKey()})
	}
	res, err := r.callHTTP(front, http.MethodPost, "/-/transactions", object{"if": compares, "then": then})
	return res.replies(operations, res.Results), err
}

// replies returns one for each of the answers in a response, or its refusal.
func (res response) replies(operations []operation, answers []response) (replies []redis.Reply) {
	if res.refusal != nil {
		return []redis.Reply{*res.refusal}
	}
	for i, answer := range answers {
		replies = append(replies, operations[i].reply(answer.Answer))
	}
	return replies
}

// httpMany sends one request for all keys. Reads go in parts, since their number is limited.
func httpMany(r *rig, front *node, operations []operation) (replies []redis.Reply, err error) {
	verb := operations[0].verb
	perRequest := len(operations)
	if verb == getVerb {
		perRequest = op.MaxKeys
	}
	for part := range slices.Chunk(operations, perRequest) {
		var keys []string
		var items []object
		for _, o := range part {
			keys = append(keys, o.key)
			items = append(items, o.fieldsWithKey())
		}
		body := object{"keys": keys}
		if verb == setVerb {
			body = object{"items": items}
		}
		res, err := r.callHTTP(front, http.MethodPost, "/-/"+string(verb), body)
		if err != nil || res.refusal != nil {
			return res.replies(nil, nil), err
		}
		replies = append(replies, res.replies(part, res.Items)...)
	}
	return replies, nil
}

// httpScan reads all keys with a prefix, and their values.
func httpScan(r *rig, front *node, operations []operation) ([]redis.Reply, error) {
	reply, err := r.readPages(front, "/-/scan?values=true&prefix="+url.QueryEscape(operations[0].key)+"&", func(page response) any {
		var keys []any
		for _, item := range page.Items {
			keys = append(keys, strings.TrimPrefix(item.Key, databasePrefix(r.database())))
		}
		return keys
	})
	return []redis.Reply{reply}, err
}

// httpPages reads collections page by page.
func httpPages(r *rig, front *node, operations []operation) ([]redis.Reply, error) {
	return callEach(operations, func(o operation) (redis.Reply, error) {
		return r.readPages(front, "/-/collections/"+url.PathEscape(o.key)+"?", func(page response) any { return page.List })
	})
}

// readPages returns the contents of all pages. The path ends where a further parameter can follow.
func (r *rig) readPages(front *node, path string, contents func(page response) any) (redis.Reply, error) {
	var parts []any
	for cursor := ""; ; {
		page, err := r.callHTTP(front, http.MethodGet, fmt.Sprint(path, "limit=", op.MaxKeys, "&cursor=", url.QueryEscape(cursor)), nil)
		if page.refusal != nil {
			return *page.refusal, nil
		}
		parts = append(parts, contents(page))
		cursor = page.Next
		if err != nil || cursor == "" {
			return flatList(parts...), err
		}
	}
}
