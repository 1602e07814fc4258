package resp

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Arguments that Redis judges in another way than the operations on elements do. The operations must stay as they are, since replicas of
// other versions carry them out, too.

// judgeElements refuses arguments, or replaces them by others that mean the same.
func judgeElements(q query) error {
	switch args := q.args[1:]; q.name {
	case "zincrby":
		return judgeScore(&args[0])
	case "zadd":
		for len(args) > 0 && isOptionOfAdd(args[0]) {
			args = args[1:]
		}
		for i := 0; len(args)%2 == 0 && i < len(args); i += 2 {
			if err := judgeScore(&args[i]); err != nil {
				return err
			}
		}
	case "srandmember", "hrandfield", "zrandmember":
		if len(args) > 0 {
			return judgeRandom(args)
		}
	}
	return nil
}

func isOptionOfAdd(arg []byte) bool {
	switch strings.ToLower(string(arg)) {
	case "nx", "xx", "gt", "lt", "ch", "incr":
		return true
	}
	return false
}

// judgeScore refuses numbers that are too large, and writes hexadecimal ones as others.
func judgeScore(arg *[]byte) error {
	digits := bytes.ToLower(bytes.TrimLeft(*arg, "+-"))
	hexadecimal := bytes.HasPrefix(digits, []byte("0x"))
	if !hexadecimal && len(digits) < 300 && !bytes.Contains(digits, []byte("e")) {
		return nil
	}
	text := string(*arg)
	if hexadecimal && !bytes.Contains(digits, []byte("p")) {
		text += "p0"
	}
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return wire.ErrNotFloat
	case err == nil && hexadecimal:
		*arg = number.AppendScore(nil, n)
	}
	return nil
}

// judgeRandom refuses numbers of random elements that Redis refuses.
func judgeRandom(args [][]byte) error {
	n, ok := number.ParseInteger(args[0])
	switch {
	case ok && n == math.MinInt64:
		return wire.Error("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
	case ok && len(args) > 1 && (n > math.MaxInt64/2 || n < -math.MaxInt64/2):
		return wire.Error("ERR value is out of range")
	}
	return nil
}

// renderAdded is for XADD, whose arguments only the operation counts.
func renderAdded(r *wire.Reply, res op.Result) {
	start := len(r.B)
	renderElements(r, res)
	if string(r.B[start:]) == "-ERR wrong number of arguments\r\n" {
		r.B = r.B[:start]
		r.Fail(string(wire.ErrArity("xadd")))
	}
}
