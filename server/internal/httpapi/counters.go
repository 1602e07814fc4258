package httpapi

import (
	"fmt"
	"net/http"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/document"
)

type numberDocument struct {
	Number  int64  `json:"number"`
	Version uint64 `json:"version"`
}

func (c *call) add(doc document.Add) (answer, *problem) {
	o, err := doc.Op(c.key)
	if err != nil {
		return answer{}, unfit(err)
	}
	res, p := c.conditional(func(cond op.Cond) op.Result {
		if c.once != nil {
			return c.changeKey(cond, o)
		}
		o.Cond = cond // without a condition, the answer says by how much the sum exceeds the limits
		return c.commit(o)
	})
	switch {
	case p != nil:
		return answer{}, p
	case res.Unmet:
		return answer{}, &problem{status: http.StatusConflict, kind: "bound", field: "delta", detail: fmt.Sprintf("the sum would leave its bounds; the number is %d", res.Number)}
	}
	ans := jsonAnswer(http.StatusOK, numberDocument{res.Number, res.Version})
	ans.version = res.Version
	return ans, nil
}
