package resp

import (
	"bytes"
	"strconv"

	"github.com/ringraft/ringraft/transport/resp/script"
)

// value appends the result of a script.
func (r *reply) value(v script.Value) {
	switch v := v.(type) {
	case nil:
		r.null()
	case int64:
		r.integer(v)
	case string:
		r.text(v)
	case bool:
		r.boolean(v)
	case script.Status:
		r.simple(oneLine.Replace(string(v)))
	case script.Failure:
		r.fail(string(v))
	case script.Double:
		r.score(bytes.ToLower(bytes.TrimPrefix(strconv.AppendFloat(nil, float64(v), 'g', 17, 64), []byte("+"))))
	case script.Array:
		r.array(len(v))
		r.values(v)
	case script.Set:
		r.set(len(v))
		r.values(v)
	case script.Map:
		r.dict(len(v))
		for _, p := range v {
			r.value(p.Key)
			r.value(p.Value)
		}
	}
}

func (r *reply) values(list []script.Value) {
	for _, v := range list {
		r.value(v)
	}
}

func (r *reply) boolean(yes bool) {
	if yes {
		r.either(":1", "#t")
	} else {
		r.either(":0", "#f")
	}
}
