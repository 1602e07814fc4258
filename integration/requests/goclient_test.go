package requests

// The forms of the Go client. It chooses the nodes by itself.

import (
	"context"
	"errors"
	"strings"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/internal/text/document"
)

func (o operation) writeOptions() []client.WriteOption {
	if o.ttl == 0 {
		return nil
	}
	return []client.WriteOption{client.WithTTL(o.ttl)}
}

func (o operation) goOp() client.Op {
	switch o.verb {
	case getVerb:
		return client.GetOp(o.key)
	case statVerb:
		return client.StatOp(o.key)
	case setVerb:
		return client.SetOp(o.key, []byte(o.value), o.writeOptions()...)
	case deleteVerb:
		return client.DeleteOp(o.key)
	case expireVerb:
		return client.ExpireOp(o.key, o.ttl)
	case addVerb:
		return client.AddOp(o.key, o.delta)
	}
	return client.CommandOp(o.name, o.key, o.args...)
}

func (o operation) goReply(a client.Answer) redis.Reply {
	switch o.verb {
	case commandVerb:
		return o.reply(document.NewAnswer(direct.Elements(a), 0))
	case addVerb:
		return flatList(a.Number)
	}
	return o.reply(document.Answer{Found: a.Found, ValueField: document.NewValue(a.Value.Bytes)})
}

func goFailure(err error) redis.Reply {
	switch {
	case errors.Is(err, client.ErrUnknownOutcome):
		return failure("UNKNOWN", err)
	case errors.Is(err, client.ErrUnavailable):
		return failure("TRYAGAIN", err)
	}
	return failure("ERR", err)
}

// goCalls makes one call for each operation.
func goCalls(r *rig, _ *node, operations []operation) ([]redis.Reply, error) {
	return callEach(operations, func(o operation) (redis.Reply, error) {
		a, err := r.client.Do(context.Background(), o.goOp())
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return goFailure(err), nil
		}
		return o.goReply(a), nil
	})
}

// goTxn sends one transaction. It also compares each key that the trial has created.
func goTxn(r *rig, _ *node, operations []operation) ([]redis.Reply, error) {
	var txn client.Txn
	for _, key := range presentKeys(operations) {
		txn.If = append(txn.If, client.When(key, client.IfPresent()))
	}
	for _, o := range operations {
		txn.Then = append(txn.Then, o.goOp())
	}
	res, err := r.client.Txn(context.Background(), txn)
	if err != nil {
		return []redis.Reply{goFailure(err)}, nil
	}
	if !res.Met {
		return []redis.Reply{failure("ERR", "a key is missing")}, nil
	}
	var replies []redis.Reply
	for i, a := range res.Results {
		replies = append(replies, operations[i].goReply(a))
	}
	return replies, nil
}

// presentKeys returns each key once, except those that a trial does not create.
func presentKeys(operations []operation) (keys []string) {
	seen := map[string]bool{}
	for _, o := range operations {
		if !seen[o.key] && !strings.Contains(o.key, keyPrefix+"new:") {
			keys = append(keys, o.key)
		}
		seen[o.key] = true
	}
	return keys
}

// goMany makes one call for all keys.
func goMany(r *rig, _ *node, operations []operation) ([]redis.Reply, error) {
	var keys []string
	var pairs []client.Pair
	for _, o := range operations {
		keys = append(keys, o.key)
		pairs = append(pairs, client.Pair{Key: o.key, Value: []byte(o.value)})
	}
	var results []client.Result
	var err error
	switch first := operations[0]; first.verb {
	case getVerb:
		results, err = r.client.GetMany(context.Background(), keys)
	case setVerb:
		results, err = r.client.SetMany(context.Background(), pairs, first.writeOptions()...)
	default:
		results, err = r.client.DeleteMany(context.Background(), keys)
	}
	if err != nil {
		return []redis.Reply{goFailure(err)}, nil
	}
	var replies []redis.Reply
	for i, result := range results {
		replies = append(replies, operations[i].goReply(client.Answer{Found: result.Existed, Value: result.Value}))
	}
	return replies, nil
}

// goScan reads all keys with a prefix, and their values.
func goScan(r *rig, _ *node, operations []operation) ([]redis.Reply, error) {
	var keys []any
	for entry, err := range r.client.Scan(context.Background(), operations[0].key, client.WithValues()) {
		if err != nil {
			return []redis.Reply{goFailure(err)}, nil
		}
		keys = append(keys, strings.TrimPrefix(entry.Key, databasePrefix(r.database())))
	}
	return []redis.Reply{flatList(keys...)}, nil
}

// goPages reads collections page by page.
func goPages(r *rig, _ *node, operations []operation) ([]redis.Reply, error) {
	return callEach(operations, func(o operation) (redis.Reply, error) {
		var texts []any
		for element, err := range r.client.Elements(context.Background(), o.key) {
			if err != nil {
				return goFailure(err), nil
			}
			for _, text := range element {
				texts = append(texts, text)
			}
		}
		return flatList(texts...), nil
	})
}
