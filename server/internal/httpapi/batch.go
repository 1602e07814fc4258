package httpapi

import (
	"fmt"
	"net/http"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/transport/caller"
)

// Requests that read, write or remove several keys.

// keysDocument is the body of a request that reads or removes several keys.
type keysDocument struct {
	Keys       []string `json:"keys"`
	KeysBase64 [][]byte `json:"keys_base64"`
}

// keys returns the keys of both lists. There may be at most most.
func (d keysDocument) keys(most int) ([][]byte, *problem) {
	if n := len(d.Keys) + len(d.KeysBase64); n == 0 || n > most {
		return nil, invalid("keys", "there are %d; one request takes 1 to %d", n, most)
	}
	keys := make([][]byte, 0, len(d.Keys)+len(d.KeysBase64))
	for _, key := range d.Keys {
		keys = append(keys, []byte(key))
	}
	keys = append(keys, d.KeysBase64...)
	for _, key := range keys {
		if err := op.CheckClientKey(key); err != nil {
			return nil, failure(err)
		}
	}
	return keys, nil
}

type itemDocument struct {
	document.KeyField
	Found               bool   `json:"found"`
	document.ValueField        // empty if only the key was asked for, or if there is no record
	Version             uint64 `json:"version,omitempty"`
	TTL                 int64  `json:"ttl_ms,omitempty"`
}

func newItemDocument(it op.Item, valueToo bool) itemDocument {
	doc := itemDocument{KeyField: document.NewKey(it.Key), Found: it.Found, Version: it.Version, TTL: it.TTL}
	if it.Found && valueToo {
		doc.ValueField = document.NewValue(it.Value)
	}
	return doc
}

type itemsDocument struct {
	Items []itemDocument `json:"items"`
}

// maxParallel is how many groups a batch of reads asks at once.
const maxParallel = 8

// getMany reads keys, group by group.
func (c *call) getMany(doc keysDocument) (answer, *problem) {
	keys, p := doc.keys(op.MaxKeys)
	if p != nil {
		return answer{}, p
	}
	pairs := make([]op.Pair, len(keys))
	for i, key := range keys {
		pairs[i].Key = key
	}
	items := make([]itemDocument, len(keys))
	size := 0
	c.server.cfg.Cluster.DoMany(c.context(), caller.Many{
		Pairs: pairs, Parallel: maxParallel, Options: c.reads,
		Op: func(batch []op.Pair) op.Op { return op.MGet{Keys: caller.Keys(batch)} },
		Done: func(batch []int, res *op.Result) bool {
			size += res.Payload()
			switch held := c.holdResult(*res); {
			case held.Err != nil:
				p = failure(held.Err)
			case size > op.MaxPayload:
				p = invalid("keys", "their values exceed the %d bytes of one answer; ask for fewer keys", op.MaxPayload)
			default:
				for n, i := range batch {
					items[i] = newItemDocument(res.Items[n], true)
				}
			}
			return p == nil
		},
	})
	if p != nil {
		return answer{}, p
	}
	return c.readAnswer(itemsDocument{items})
}

// pairsDocument is the body of a batch of writes.
type pairsDocument struct {
	Items []document.Pair `json:"items"`
}

type versionsDocument struct {
	Items []writtenDocument `json:"items"`
}

type writtenDocument struct {
	document.KeyField
	Version uint64 `json:"version,omitempty"`
	Found   bool   `json:"found"` // there was a record before
}

// setMany writes several records in one transaction.
func (c *call) setMany(doc pairsDocument) (answer, *problem) {
	var txn txnop.Txn
	for i, d := range doc.Items {
		o, err := d.Op()
		if err != nil {
			err.Field = fmt.Sprintf("items[%d].%s", i, err.Field)
			return answer{}, unfit(err)
		}
		txn.Then = append(txn.Then, o)
	}
	written, p := c.changeMany("items", txn)
	if p != nil {
		return answer{}, p
	}
	return jsonAnswer(http.StatusOK, versionsDocument{written}), nil
}

type deletedDocument struct {
	Deleted int               `json:"deleted"` // number of keys that existed
	Items   []writtenDocument `json:"items"`
}

// deleteMany removes several records in one transaction.
func (c *call) deleteMany(doc keysDocument) (answer, *problem) {
	keys, p := doc.keys(op.MaxTxnKeys)
	if p != nil {
		return answer{}, p
	}
	var txn txnop.Txn
	for _, key := range keys {
		txn.Then = append(txn.Then, op.Delete{Key: key})
	}
	written, p := c.changeMany("keys", txn)
	if p != nil {
		return answer{}, p
	}
	deleted := deletedDocument{Items: written}
	for _, w := range written {
		if w.Found {
			deleted.Deleted++
		}
	}
	return jsonAnswer(http.StatusOK, deleted), nil
}

// changeMany executes a transaction that only writes, and returns the result for each key.
func (c *call) changeMany(list string, txn txnop.Txn) ([]writtenDocument, *problem) {
	if len(txn.Then) == 0 || len(txn.Then) > op.MaxTxnKeys {
		return nil, invalid(list, "there are %d; one request takes 1 to %d", len(txn.Then), op.MaxTxnKeys)
	}
	res := c.changeAll(txn)
	if res.Err != nil {
		return nil, failureOf("then", list, res.Err)
	}
	written := make([]writtenDocument, len(txn.Then))
	for i, o := range txn.Then {
		written[i].KeyField = document.NewKey(c.hash().Keys(o)[0])
		if i < len(res.Results) {
			written[i].Version, written[i].Found = res.Results[i].Version, res.Results[i].Found
		}
	}
	return written, nil
}
