package httpapi

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/text/document"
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
	ttl, badTTL := duration("ttl", doc.TTL, standardLease)
	keep, badKeep := duration("keep", doc.Keep, keptFor)
	if p := cmp.Or(badTTL, badKeep); p != nil {
		return answer{}, p
	}
	w, err := c.cluster().Claim(c.context(), string(c.key), []byte(doc.Request), keep, askDocument{Owner: doc.Owner}.options(ttl, 0)...)
	if err != nil {
		return answer{}, trouble(err)
	}
	ans := workDocument{Done: w.Done, Token: w.Token, Again: w.Again}
	if w.Done {
		if !c.holdShown(string(w.Result)) {
			return answer{}, c.errNoMemory()
		}
		ans.ValueField = new(document.NewValue(w.Result))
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
	keep, badKeep := duration("keep", doc.Keep, keptFor)
	result, badResult := bodyOf(doc.ValueField)
	effects, badEffects := effectsOf(doc.Effects)
	if p := cmp.Or(badKeep, badResult, badEffects); p != nil {
		return answer{}, p
	}
	w := c.under().Claimed(string(c.key), doc.Token, []byte(doc.Request), keep)
	return answerOf(grantDocument{doc.Token}, w.Complete(c.context(), result, effects...))
}

func (c *call) fail() (answer, *problem) {
	token, p := c.token()
	if p != nil {
		return answer{}, p
	}
	return noContent(c.cluster().Claimed(string(c.key), token, nil, keptFor).Fail(c.context()))
}
