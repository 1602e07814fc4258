package httpapi

import (
	"net/http"

	"github.com/ringraft/ringraft/internal/document"
	"github.com/ringraft/ringraft/op"
)

type outcomeDocument struct {
	Met      bool             `json:"met"`
	Results  []resultDocument `json:"results,omitempty"`
	Standing []itemDocument   `json:"standing,omitempty"`
}

type resultDocument struct {
	itemDocument
	Number *int64 `json:"number,omitempty"`
	ID     string `json:"id,omitempty"` // of an event
	document.ListField
}

func (c *call) transact(doc document.Transaction) (answer, *problem) {
	txn, err := doc.Txn()
	switch {
	case err != nil:
		return answer{}, unfit(err)
	case txn.NumSlots() == 0:
		return answer{}, invalid("then", "is empty, and so are if and else")
	}
	res := c.changeAll(txn)
	if res.Err != nil {
		return answer{}, failureOf("compares", "if", res.Err)
	}
	c.hold(3 * res.Payload()) // the values, and their JSON twice; it is done, so it is told in any case
	return jsonAnswer(http.StatusOK, newOutcome(txn, res)), nil
}

func newOutcome(txn op.Txn, res op.Result) outcomeDocument {
	doc := outcomeDocument{Met: !res.Unmet}
	ran := txn.Then
	if res.Unmet {
		ran = txn.Else
	}
	for i, r := range res.Results {
		doc.Results = append(doc.Results, newResultDocument(ran[i], r))
	}
	shows := document.Shows(txn)
	for _, it := range res.Items {
		doc.Standing = append(doc.Standing, newItemDocument(it, shows(string(it.Key))))
	}
	return doc
}

func newResultDocument(o op.Op, res op.Result) resultDocument {
	it := op.Item{Key: document.KeyOf(o), Found: res.Found, Version: res.Version, Value: res.Value, TTL: res.TTL}
	doc := resultDocument{itemDocument: newItemDocument(it, op.Has(o, op.ReadOnly))}
	switch {
	case op.Has(o, op.Elementary):
		elements, _ := res.Elements() // without an error: the transaction was done
		a := document.NewAnswer(elements, res.Version)
		doc.Found, doc.ValueField, doc.Number, doc.ListField = a.Found, a.ValueField, a.Number, a.ListField
	case op.Has(o, op.Counts):
		doc.Number = &res.Number
	case o.Code() == op.CodeEmit:
		doc.ID = o.(op.Emit).ID(res.Number)
	}
	return doc
}
