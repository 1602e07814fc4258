package transport

import (
	"bytes"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// call is one Do in progress. It is in the queue, or among the sent calls, or in neither. Conn.mu
// protects that. Whoever removes a call from both must complete it. If Do itself removes it, the
// call belongs to Do again.
type call struct {
	req   *op.Request // owned by the caller; not used after Do returns
	code  op.Code
	until time.Time // when the patrol ends it; zero: never
	id    uint32    // 0 until it is sent

	res  op.Result
	err  error
	done chan struct{} // holds one token once res and err are set
}

func (c *call) complete(res op.Result, err error) {
	c.res, c.err = res, err
	c.done <- struct{}{}
}

// wait returns true when the call is complete, and false if stop is closed first. Without stop,
// waiting costs half as much.
func (c *call) wait(stop <-chan struct{}) (complete bool) {
	if stop == nil {
		<-c.done
		return true
	}
	select {
	case <-c.done:
		return true
	case <-stop:
		return false
	}
}

// decodeResult decodes a result, and copies its values, because the memory of body is reused.
func decodeResult(body []byte) (op.Result, error) {
	res, err := op.DecodeResult(body)
	if err != nil {
		return op.Result{}, err
	}
	if len(res.Items)+len(res.Next)+len(res.Detail)+len(res.Results) > 0 {
		return op.DecodeResult(bytes.Clone(body)) // one copy for all parts
	}
	res.Value = append([]byte(nil), res.Value...)
	res.Next = nil
	res.Detail = nil
	return res, nil
}
