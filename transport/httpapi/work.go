package httpapi

import (
	"net/http"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/document"
)

// Idempotency records: see client.Work.

type beginDocument struct {
	Request string  `json:"request"`
	Keep    *string `json:"keep"`
	TTL     *string `json:"ttl"`
	Owner   string  `json:"owner"`
}

type workDocument struct {
	Done  bool   `json:"done"`
	Token uint64 `json:"token,omitempty"`
	Again bool   `json:"again,omitempty"`
	*document.ValueField
}

func (c *call) begin(doc beginDocument) (answer, *problem) {
	ttl, p := duration("ttl", doc.TTL, standardLease)
	if p != nil {
		return answer{}, p
	}
	keep, p := duration("keep", doc.Keep, keptFor)
	if p != nil {
		return answer{}, p
	}
	w, err := c.cluster().Claim(c.ctx, string(c.key), []byte(doc.Request), keep, askDocument{Owner: doc.Owner}.options(ttl, 0)...)
	if err != nil {
		return answer{}, trouble(err)
	}
	ans := workDocument{Done: w.Done, Token: w.Token, Again: w.Again}
	if w.Done {
		if !c.holdShown(string(w.Result)) {
			return answer{}, errNoMemory()
		}
		result := document.NewValue(w.Result)
		ans.ValueField = &result
	}
	return c.readAnswer(ans)
}

type completeDocument struct {
	Token   uint64  `json:"token"`
	Request string  `json:"request"`
	Keep    *string `json:"keep"`
	document.ValueField
	Effects []document.Operation `json:"effects"`
}

func (c *call) complete(doc completeDocument) (answer, *problem) {
	keep, p := duration("keep", doc.Keep, keptFor)
	if p != nil {
		return answer{}, p
	}
	result, p := bodyOf(doc.ValueField)
	if p != nil {
		return answer{}, p
	}
	effects, bad := document.Transaction{Then: doc.Effects}.Txn()
	if bad != nil {
		return answer{}, failureOf("then", "effects", bad)
	}
	w := c.under().Claimed(string(c.key), doc.Token, []byte(doc.Request), keep)
	if err := w.Complete(c.ctx, result, api.TxnOf(effects).Then...); err != nil {
		return answer{}, trouble(err)
	}
	return jsonAnswer(http.StatusOK, grantDocument{doc.Token}), nil
}

func (c *call) fail() (answer, *problem) {
	token, p := c.token()
	if p != nil {
		return answer{}, p
	}
	if err := c.cluster().Claimed(string(c.key), token, nil, keptFor).Fail(c.ctx); err != nil {
		return answer{}, trouble(err)
	}
	return answer{status: http.StatusNoContent}, nil
}
