package resp

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/budget"
)

// reply builds an answer in the protocol version of its connection. Where RESP3 has a type of its
// own, RESP2 gets strings and arrays.
type reply struct {
	b      []byte
	proto  int         // 2 or 3
	most   int         // maximum size of b; 0: no limit
	over   bool        // the limit was exceeded, so the answer is incomplete
	memory budget.Part // counts the memory of b, if b has a limit
}

// fits reports whether there is room for n more bytes. If not, it remembers that.
func (r *reply) fits(n int) bool {
	if r.most == 0 {
		return true
	}
	if n += len(r.b); n > r.most {
		r.over = true
	}
	if n += headSize; n > cap(r.b) && !r.over {
		n = max(n, min(2*cap(r.b), r.most+headSize))
		r.memory.Set(n)
		if n > largeAnswer && !r.memory.Account.Await() {
			r.over = true // the connection is being closed
			return false
		}
		r.b = append(make([]byte, 0, n), r.b...)
	}
	return !r.over
}

// largeAnswer is how many bytes an answer may take without waiting for memory.
const largeAnswer = 64 << 10

// headSize is how many bytes an answer has at most besides its text: type, length and line ends.
const headSize = 32

func (r *reply) simple(s string) {
	if r.fits(len(s)) {
		r.b = append(append(append(r.b, '+'), s...), "\r\n"...)
	}
}

func (r *reply) ok() { r.simple("OK") }

// maxFailure is the maximum length of an error text. The text may repeat what the client has sent.
const maxFailure = 1 << 10

// fail appends an error: a first word for programs, and a text. Line breaks become spaces, because
// they would end the answer.
func (r *reply) fail(text string) {
	r.b = append(r.b, '-')
	r.b = append(r.b, oneLine.Replace(text[:min(len(text), maxFailure)])...)
	r.b = append(r.b, "\r\n"...)
}

// failed returns the error in the answer, or nil.
func (r *reply) failed() error {
	if len(r.b) == 0 || r.b[0] != '-' {
		return nil
	}
	text, _, _ := bytes.Cut(r.b[1:], []byte("\r"))
	return failure(text)
}

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

func (r *reply) integer(n int64) { r.head(':', n) }

func (r *reply) flag(yes bool) {
	if yes {
		r.integer(1)
	} else {
		r.integer(0)
	}
}

func (r *reply) bulk(v []byte) { addBulk(r, v) }
func (r *reply) text(s string) { addBulk(r, s) }

func addBulk[Text string | []byte](r *reply, text Text) {
	if r.fits(len(text)) {
		r.head('$', int64(len(text)))
		r.b = append(append(r.b, text...), "\r\n"...)
	}
}

func (r *reply) texts(list ...string) {
	for _, s := range list {
		r.text(s)
	}
}

// verbatim appends plain text for people.
func (r *reply) verbatim(s string) {
	if r.proto < 3 {
		r.text(s)
		return
	}
	if !r.fits(len(s)) {
		return
	}
	r.head('=', int64(len(s))+4)
	r.b = append(append(append(r.b, "txt:"...), s...), "\r\n"...)
}

// record appends the value at a key, or null if there is no record.
func (r *reply) record(value []byte, found bool) {
	if found {
		r.bulk(value)
	} else {
		r.null()
	}
}

// null appends the answer "no value". nullArray does the same where an array is expected.
func (r *reply) null()      { r.either("$-1", "_") }
func (r *reply) nullArray() { r.either("*-1", "_") }

// either appends a short answer, which depends on the protocol version.
func (r *reply) either(resp2, resp3 string) {
	if r.proto < 3 {
		resp3 = resp2
	}
	r.b = append(append(r.b, resp3...), "\r\n"...)
}

// array appends the head of an array. Append its n elements next.
func (r *reply) array(n int) { r.head('*', int64(n)) }

// dict appends the head of a map. Append its n pairs next, each a key and a value.
func (r *reply) dict(n int) {
	if r.proto < 3 {
		r.array(2 * n)
	} else {
		r.head('%', int64(n))
	}
}

// field appends a pair of a map whose value is a number.
func (r *reply) field(name string, n int64) {
	r.text(name)
	r.integer(n)
}

// set appends the head of a set. Append its n elements next.
func (r *reply) set(n int) {
	if r.proto < 3 {
		r.array(n)
	} else {
		r.head('~', int64(n))
	}
}

func (r *reply) head(kind byte, n int64) {
	if !r.fits(0) {
		return
	}
	r.b = append(strconv.AppendInt(append(r.b, kind), n, 10), "\r\n"...)
}

// bulks appends an array of byte strings.
func (r *reply) bulks(list [][]byte) {
	r.array(len(list))
	for _, v := range list {
		r.bulk(v)
	}
}

// gathered is an array whose length is known only at the end.
type gathered struct {
	reply
	n int
}

func (c *conn) gather() *gathered { return &gathered{reply: c.bounded(c.proto)} }

// add appends the wanted elements of all.
func (l *gathered) add(all [][]byte, wanted func([]byte) bool) {
	for _, v := range all {
		if wanted(v) {
			l.bulk(v)
			l.n++
		}
	}
}

// gathered appends a complete array.
func (r *reply) gathered(l *gathered) {
	r.array(l.n)
	if r.over = r.over || l.over; r.fits(len(l.b)) {
		r.b = append(r.b, l.b...)
	}
}
