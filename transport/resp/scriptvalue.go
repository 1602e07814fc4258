package resp

import (
	"bytes"
	"strconv"

	"github.com/ringraft/ringraft/transport/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/resp/script"
)

// writeValue appends the result of a script.
func writeValue(r *wire.Reply, v script.Value) {
	switch v := v.(type) {
	case nil:
		r.Null()
	case int64:
		r.Integer(v)
	case string:
		r.Text(v)
	case bool:
		r.Boolean(v)
	case script.Status:
		r.Status(string(v))
	case script.Failure:
		r.Fail(string(v))
	case script.Double:
		r.Score(bytes.ToLower(bytes.TrimPrefix(strconv.AppendFloat(nil, float64(v), 'g', 17, 64), []byte("+"))))
	case script.Array:
		r.Array(len(v))
		writeValues(r, v)
	case script.Set:
		r.Set(len(v))
		writeValues(r, v)
	case script.Map:
		r.Dict(len(v))
		for _, p := range v {
			writeValue(r, p.Key)
			writeValue(r, p.Value)
		}
	}
}

func writeValues(r *wire.Reply, list []script.Value) {
	for _, v := range list {
		writeValue(r, v)
	}
}
