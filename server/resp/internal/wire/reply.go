package wire

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

// Reply builds an answer in the protocol version of its connection. Where RESP3 has a type of its
// own, RESP2 gets strings and arrays.
type Reply struct {
	B      []byte
	Proto  int         // 2 or 3
	Most   int         // maximum size of b; 0: no limit
	Over   bool        // the limit was exceeded, so the answer is incomplete
	Memory budget.Part // counts the memory of b, if b has a limit
	// MaySpool lets long values stay out of B, see spool.go.
	MaySpool bool
	// MaySpoolLists lets only long lists do so, see gathered.go.
	MaySpoolLists bool

	long        int   // bytes of long values, which may exceed Most
	shortage    error // of memory
	diskFailure error // of a list
	spooled     []spooledValue
	files       int // among spooled
	apart       int // bytes of the values that are in memory beside B
}

// MaxReply is the usual value of Reply.Most. A lower one also limits long values.
const MaxReply = 64 << 20

// Overflow returns why the answer is incomplete.
func (r *Reply) Overflow() LimitError {
	switch {
	case r.shortage != nil:
		return NoMemory(r.shortage)
	case r.diskFailure != nil:
		return LimitError(string(ErrLongAnswer) + ": the limit is the room for its temporary file: " + r.diskFailure.Error())
	case r.long == MaxLongValues:
		return LongAnswer(MaxLongValues)
	}
	return LongAnswer(r.Most)
}

// fitsValue is Fits for a string.
func (r *Reply) fitsValue(n int) bool {
	if IsLong(n) && r.Most >= MaxReply {
		r.long = min(r.long+n, MaxLongValues)
	}
	return r.Fits(n)
}

// Fits reports whether there is room for n more bytes. If not, it remembers that.
func (r *Reply) Fits(n int) bool {
	if r.Most == 0 {
		return true
	}
	n += len(r.B)
	if n+r.apart > r.Most+r.long {
		r.Over = true
	}
	if n+HeadSize > cap(r.B) && !r.Over {
		r.Over = !r.grow(n + HeadSize)
	}
	return !r.Over
}

// Expect prepares for n more bytes, or remembers at once that they exceed the limit. It reports whether they fit.
func (r *Reply) Expect(n int) bool {
	if r.Most == 0 || !r.MaySpool || n <= apartFrom {
		return r.Fits(n)
	}
	r.Over = r.Over || len(r.B)+r.apart+n > r.Most+r.long
	return !r.Over
}

// grow makes room for n bytes in all. It returns false if there is no memory, or if the connection is being closed.
func (r *Reply) grow(n int) bool {
	next := 2 * cap(r.B)
	if cap(r.B) > doublingLimit {
		next = cap(r.B) + cap(r.B)/4
	}
	if r.long > 0 {
		n += budget.Allowance // for the values that follow
	}
	most := r.Most + r.long + HeadSize
	if next > most-most/8 { // a last, short step would need the most memory for its copy
		next = most
	}
	n = max(n, next)
	r.shortage = r.Memory.AwaitCopy(n+r.apartMemory(), cap(r.B))
	if r.shortage != nil {
		return false
	}
	r.B = longcopy.Append(make([]byte, 0, n), r.B)
	return true
}

// doublingLimit is the size in bytes beyond which a reply grows in smaller steps.
const doublingLimit = 16 << 20

// HeadSize is how many bytes an answer has at most besides its text: type, length and line ends.
const HeadSize = 32

func (r *Reply) Simple(s string) {
	if r.Fits(len(s)) {
		r.B = append(append(append(r.B, '+'), s...), "\r\n"...)
	}
}

// Status is Simple for a text that may have line breaks.
func (r *Reply) Status(s string) { r.Simple(oneLine.Replace(s)) }

func (r *Reply) OK() { r.Simple("OK") }

// MaxError is the maximum length of an error text. The text may repeat what the client has sent.
const MaxError = 1 << 10

// Fail appends an error: a first word for programs, and a text. Line breaks become spaces, because
// they would end the answer.
func (r *Reply) Fail(text string) {
	r.B = append(r.B, '-')
	r.B = append(r.B, oneLine.Replace(text[:min(len(text), MaxError)])...)
	r.B = append(r.B, "\r\n"...)
}

// FailureOf returns the error in a reply, or nil.
func FailureOf(reply []byte) error {
	if len(reply) == 0 || reply[0] != '-' {
		return nil
	}
	text, _, _ := bytes.Cut(reply[1:], []byte("\r"))
	return Error(text)
}

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

func (r *Reply) Integer(n int64) { r.head(':', n) }

func (r *Reply) Flag(yes bool) {
	if yes {
		r.Integer(1)
	} else {
		r.Integer(0)
	}
}

// Bulk writes a short string in place, because lists have many of them.
func (r *Reply) Bulk(v []byte) {
	const longest, frame = 999, len("$999\r\n\r\n")
	n := uint(len(v))
	b := r.B
	if r.keepsApart(len(v)) {
		r.addApart(v, true)
		return
	}
	if r.Most != 0 || n > longest || cap(b)-len(b) < len(v)+frame {
		addBulk(r, v)
		return
	}
	switch {
	case n < 10:
		b = append(b, '$', '0'+byte(n), '\r', '\n')
	case n < 100:
		b = append(b, '$', '0'+byte(n/10), '0'+byte(n%10), '\r', '\n')
	default:
		b = append(b, '$', '0'+byte(n/100), '0'+byte(n/10%10), '0'+byte(n%10), '\r', '\n')
	}
	b = append(b, v...)
	b = append(b, '\r', '\n')
	r.B = r.B[:len(b)]
}

func (r *Reply) Text(s string) { addBulk(r, s) }

func addBulk[Text string | []byte](r *Reply, text Text) {
	if IsLong(len(text)) {
		r.BulkOf(len(text), func(at int, into []byte) { longcopy.Append(into[:0:len(into)], text[at:at+len(into)]) })
		return
	}
	if r.Fits(len(text)) {
		r.head('$', int64(len(text)))
		r.B = append(longcopy.Append(r.B, text), "\r\n"...)
	}
}

// BulkOf appends a long string of n bytes. fill copies them from a position on.
func (r *Reply) BulkOf(n int, fill func(at int, into []byte)) {
	spooled := r.spool(n, fill)
	if spooled || !r.fitsValue(n) {
		return
	}
	r.head('$', int64(n))
	start := len(r.B)
	r.B = slices.Grow(r.B, n+2)[:start+n]
	fill(0, r.B[start:])
	r.B = append(r.B, "\r\n"...)
}

func (r *Reply) Texts(list ...string) {
	for _, s := range list {
		r.Text(s)
	}
}

// Verbatim appends plain text for people.
func (r *Reply) Verbatim(s string) {
	if r.Proto < 3 {
		r.Text(s)
		return
	}
	if !r.Fits(len(s)) {
		return
	}
	r.head('=', int64(len(s))+4)
	r.B = append(append(append(r.B, "txt:"...), s...), "\r\n"...)
}

// Record appends the value at a key, or null if there is no record.
func (r *Reply) Record(value []byte, found bool) {
	if found {
		r.Bulk(value)
	} else {
		r.Null()
	}
}

// LastingRecord is Record for a value that never changes. A long reply refers to it, instead of copying it.
func (r *Reply) LastingRecord(value []byte, found bool) {
	if found && r.keepsApart(len(value)) {
		r.addApart(value, false)
		return
	}
	r.Record(value, found)
}

// Null appends the answer "no value". nullArray does the same where an array is expected.
func (r *Reply) Null()      { r.Either("$-1", "_") }
func (r *Reply) NullArray() { r.Either("*-1", "_") }

// IsNull reports whether a reply is one of those two.
func IsNull(reply []byte) bool {
	return string(reply) == "$-1\r\n" || string(reply) == "*-1\r\n" || string(reply) == "_\r\n"
}

// Either appends a short answer, which depends on the protocol version.
func (r *Reply) Either(resp2, resp3 string) {
	if r.Proto < 3 {
		resp3 = resp2
	}
	r.B = append(append(r.B, resp3...), "\r\n"...)
}

// Array appends the head of an array. Append its n elements next.
func (r *Reply) Array(n int) { r.head('*', int64(n)) }

// Dict appends the head of a map. Append its n pairs next, each a key and a value.
func (r *Reply) Dict(n int) {
	if r.Proto < 3 {
		r.Array(2 * n)
	} else {
		r.head('%', int64(n))
	}
}

// Field appends a pair of a map whose value is a number.
func (r *Reply) Field(name string, n int64) {
	r.Text(name)
	r.Integer(n)
}

// Set appends the head of a set. Append its n elements next.
func (r *Reply) Set(n int) {
	if r.Proto < 3 {
		r.Array(n)
	} else {
		r.head('~', int64(n))
	}
}

func (r *Reply) head(kind byte, n int64) {
	if !r.Fits(0) {
		return
	}
	r.B = append(strconv.AppendInt(append(r.B, kind), n, 10), "\r\n"...)
}

// Bulks appends an array of byte strings.
func (r *Reply) Bulks(list [][]byte) {
	r.Array(len(list))
	for _, v := range list {
		r.Bulk(v)
	}
}

// Each appends the elements of a list.
func (r *Reply) Each(list [][]byte, add func([]byte)) {
	for _, v := range list {
		add(v)
	}
}

// Element appends an element, and its score if it has one.
func (r *Reply) Element(parts [][]byte) {
	if len(parts) > 0 {
		r.Bulk(parts[0])
		r.Each(parts[1:], r.Score)
	}
}

// Pairs appends names with values. In RESP3 each pair is an array.
func (r *Reply) Pairs(list [][]byte, second func([]byte)) {
	if r.Proto < 3 {
		r.Array(len(list))
	} else {
		r.Array(len(list) / 2)
	}
	for i := 0; i+1 < len(list); i += 2 {
		if r.Proto > 2 {
			r.Array(2)
		}
		r.Bulk(list[i])
		second(list[i+1])
	}
}

// Score appends a number that is given as text, or null.
func (r *Reply) Score(text []byte) {
	switch {
	case text == nil:
		r.Null()
	case r.Proto < 3:
		r.Bulk(text)
	default:
		r.B = append(append(append(r.B, ','), text...), "\r\n"...)
	}
}

func (r *Reply) Digits(text []byte) {
	if text == nil {
		r.Null()
		return
	}
	r.B = append(append(append(r.B, ':'), text...), "\r\n"...)
}

func (r *Reply) Boolean(yes bool) {
	if yes {
		r.Either(":1", "#t")
	} else {
		r.Either(":0", "#f")
	}
}
