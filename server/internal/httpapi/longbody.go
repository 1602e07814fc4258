package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"runtime"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/text/document"
)

// A long body gets its memory like a value of the other fronts. This file also finds out what it will store, without a copy of it.

func (c *call) readLongBody(length int) ([]byte, *problem) {
	r := stream.Reader{
		Src: yieldingReader{c.request.Body}, Arm: func(bool) error { return nil },
		Memory: budget.Part{Account: c.client.account}, Trusted: true, MoreCopies: bodyCopies - 2, Claim: c.claimOfFile,
	}
	body, err := c.takeLong(&r, length)
	r.Begin()
	if err != nil {
		return nil, c.bodyProblem(err)
	}
	held := c.hold(length)
	if !held {
		return nil, c.errNoMemory()
	}
	return body, nil
}

func (c *call) takeLong(r *stream.Reader, length int) ([]byte, error) {
	if c.isLongTransaction(length) {
		c.client.account.SetPurpose(budget.Computing)
		return r.TakeTransaction(length)
	}
	body, file, err := r.TakeLong(length)
	if file != nil {
		return r.Load(c.purposeOfFile(file), file)
	}
	return body, err
}

// isLongTransaction reports whether a body of so many bytes gets the memory for its commit only once it is decoded.
func (c *call) isLongTransaction(length int) bool { return c.action.large && length > op.MaxMessage }

// yieldingReader reads at most maxRead bytes, and lets other goroutines run first.
type yieldingReader struct{ io.Reader }

func (r yieldingReader) Read(p []byte) (int, error) {
	runtime.Gosched()
	return r.Reader.Read(p[:min(len(p), maxRead)])
}

func (c *call) bodyProblem(err error) *problem {
	refusal, isRefusal := errors.AsType[*op.Error](err)
	_, isShortage := errors.AsType[*budget.Shortage](err)
	switch {
	case isRefusal:
		return failure(refusal)
	case isShortage:
		return tooBusy(err.Error())
	case c.client.account.Ended():
		return c.errNoMemory()
	}
	return &problem{status: http.StatusBadRequest, kind: "body", detail: "the body did not arrive: " + err.Error()}
}

// awaitCopies reserves the memory for the further copies of a body.
func (c *call) awaitCopies(copies int) error {
	account := c.client.account
	purpose := c.action.purpose()
	reserved := account.TryReserve(copies)
	if !reserved {
		purpose = c.purposeOf(c.body)
	}
	return account.AwaitAs(purpose, copies, func() claim.Claim { return c.claimOf(c.body) })
}

func (c *call) purposeOfFile(body *stream.Upload) budget.Purpose {
	purpose := c.action.purpose()
	body.View(func(body []byte) { purpose = c.purposeOf(body) })
	return purpose
}

// purposeOf returns what a complete body needs memory for. A document counts as a value only if most of it will be stored.
func (c *call) purposeOf(body []byte) budget.Purpose {
	described := c.claimOf(body)
	if c.action.takes == bytesType || described.Bytes() > int64(len(body)/2) {
		return budget.Storing
	}
	return c.action.purpose()
}

// purpose returns what an action with a body needs memory for, apart from its values.
func (a *action) purpose() budget.Purpose {
	if a.takes == "Keys" && !a.writes {
		return budget.Computing
	}
	return budget.Changing
}

func (c *call) claimOfFile(body *stream.Upload) (described claim.Claim) {
	if body != nil {
		body.View(func(body []byte) { described = c.claimOf(body) })
	}
	return described
}

func (c *call) claimOf(body []byte) claim.Claim {
	switch c.action.takes {
	case bytesType:
		cond, exact := c.precondition.cond()
		described := opcodec.ClaimOf(op.Set{Key: c.key, Value: body, Cond: cond}, c.reads.User)
		described.Uncertain = described.Uncertain || !exact
		return described
	case "Transaction", "Pairs", "Set", "Command":
		return c.claimOfDocument(body)
	}
	return claim.Claim{}
}

func (c *call) claimOfDocument(body []byte) claim.Claim {
	var doc bodyOutline
	_ = json.Unmarshal(body, &doc) // the action reports what is wrong
	var txn txnop.Txn
	for _, w := range doc.writes(c.key) {
		txn.Then = append(txn.Then, w.op(body))
	}
	described := opcodec.ClaimOf(txn, c.reads.User)
	described.Uncertain = described.Uncertain || len(doc.If) > 0 || c.precondition.given()
	return described
}

// bodyOutline has the writes of a JSON body: those of a transaction, several pairs, or a single one.
type bodyOutline struct {
	writeOutline
	If    []struct{}
	Then  []struct{ Set, Command, Delete *writeOutline }
	Items []*writeOutline
}

// writes returns those with a key. That of a single write may be in the path.
func (d *bodyOutline) writes(pathKey []byte) (keyed []*writeOutline) {
	all := d.Items
	for _, o := range d.Then {
		all = append(all, o.Set, o.Command, o.Delete)
	}
	if len(pathKey) > 0 && d.size() > 0 {
		d.KeyField = document.NewKey(pathKey)
	}
	for _, w := range append(all, &d.writeOutline) {
		if w != nil && (w.Key != nil || w.KeyBase64 != nil) {
			keyed = append(keyed, w)
		}
	}
	return keyed
}

type writeOutline struct {
	document.KeyField
	Name        string
	Value       textSize
	Args        textSize
	ValueBase64 textSize `json:"value_base64"`
	ArgsBase64  textSize `json:"args_base64"`
}

func (w *writeOutline) size() int { return int(w.Value + w.Args + (w.ValueBase64+w.ArgsBase64)/4*3) }

// op returns an operation of the same size. Some bytes of the body stand for its value.
func (w *writeOutline) op(body []byte) op.Op {
	key, _ := w.KeyBytes() // the action refuses a wrong one
	value := body[:w.size()]
	if w.Name == "" {
		return op.Set{Key: key, Value: value}
	}
	name := bytes.ToLower([]byte(w.Name))
	if verb := collection.Find(name); verb == nil || !verb.Writes() {
		return op.Get{Key: key}
	}
	return op.Element{Key: key, Name: name, Args: [][]byte{value}}
}

// textSize is about how many bytes the strings of a JSON value have. An escape sequence counts as one.
type textSize int

func (n *textSize) UnmarshalJSON(text []byte) error {
	syntax := bytes.Count(text, []byte(`\`)) + 4*bytes.Count(text, []byte(`\u`)) + 3*bytes.Count(text, []byte(`"`))/2
	*n = textSize(max(len(text)-syntax, 0))
	return nil
}
