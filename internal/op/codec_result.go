package op

import "slices"

// Result is the answer to any operation; which fields mean something is said at
// the operation. On the wire it is the array
//
//	[error, index, unmet, version, found, value, ttl, number, items, next, detail, results]
//
// with the zero fields at its end left out; error is nil when there is none.
type Result struct {
	Err     *Error
	Index   uint64 // the log index that the answer shows; the next Session read's bound
	Unmet   bool   // a condition did not hold: nothing changed, the rest tells what stood there
	Version uint64 // the key's version after a write, at a read; 0 if it has none
	Found   bool   // the key was there: at a read, or before a write
	Value   []byte
	TTL     int64 // ms until the deadline; 0 is none
	Number  int64
	Items   []Item   // of a multi-key operation, in the order asked
	Next    []byte   // of a scan: the cursor to go on with, empty at the end
	Detail  []byte   // of a cluster operation: a document in MessagePack, see [EncodeDetail]; of a slow write: Stages
	Results []Result // of a transaction: one per operation run
}

// Item is the result for one key of an operation on several: [key, version, found, value, ttl].
type Item struct {
	Key     []byte
	Version uint64
	Found   bool
	Value   []byte
	TTL     int64 // ms until the deadline; 0 is none
}

// Fail returns the result that carries err.
func Fail(err *Error) Result { return Result{Err: err} }

// AppendTo appends the encoded result to b.
func (res *Result) AppendTo(b []byte) []byte {
	head := len(b)
	b = append(b, 0)
	n, end := 0, len(b) // of the fields up to the last that is not zero
	if res.Err == nil {
		b = append(b, EncodedNil)
	} else {
		b = res.Err.appendTo(b)
		n, end = 1, len(b)
	}
	if b = AppendUint(b, res.Index); res.Index != 0 {
		n, end = 2, len(b)
	}
	if b = AppendBool(b, res.Unmet); res.Unmet {
		n, end = 3, len(b)
	}
	if b = AppendUint(b, res.Version); res.Version != 0 {
		n, end = 4, len(b)
	}
	if b = AppendBool(b, res.Found); res.Found {
		n, end = 5, len(b)
	}
	if b = AppendBytes(b, res.Value); len(res.Value) > 0 {
		n, end = 6, len(b)
	}
	if b = AppendInt(b, res.TTL); res.TTL != 0 {
		n, end = 7, len(b)
	}
	if b = AppendInt(b, res.Number); res.Number != 0 {
		n, end = 8, len(b)
	}
	b = AppendArray(b, len(res.Items))
	for i := range res.Items {
		b = res.Items[i].appendTo(b)
		n, end = 9, len(b)
	}
	if b = AppendBytes(b, res.Next); len(res.Next) > 0 {
		n, end = 10, len(b)
	}
	if b = AppendBytes(b, res.Detail); len(res.Detail) > 0 {
		n, end = 11, len(b)
	}
	b = AppendArray(b, len(res.Results))
	for i := range res.Results {
		b = res.Results[i].AppendTo(b)
		n, end = 12, len(b)
	}
	b[head] = 0x90 | byte(n)
	return b[:end]
}

// Payload returns the bytes of the keys, values and elements in the result.
func (res *Result) Payload() int {
	n := len(res.Value) + len(res.Detail)
	for i := range res.Items {
		n += len(res.Items[i].Key) + len(res.Items[i].Value)
	}
	for i := range res.Results {
		n += res.Results[i].Payload()
	}
	return n
}

func (it *Item) appendTo(b []byte) []byte {
	b = AppendArray(b, 5)
	b = AppendBytes(b, it.Key)
	b = AppendUint(b, it.Version)
	b = AppendBool(b, it.Found)
	b = AppendBytes(b, it.Value)
	return AppendInt(b, it.TTL)
}

// DecodeResult returns the result that b holds. It aliases b.
func DecodeResult(b []byte) (Result, error) {
	r := Decoder{b: b}
	res := r.result(true)
	return res, r.done()
}

// result reads a result; one inside another holds no further ones.
func (r *Decoder) result(outer bool) (res Result) {
	n := r.array("result")
	if n > 12 || n > 11 && !outer {
		r.Fail("result: %d fields are too many", n)
		return Result{}
	}
	for i := range n {
		switch i { // see the array at Result
		case 0:
			if !r.Null() {
				res.Err = r.opError()
			}
		case 1:
			res.Index = r.Uint("index")
		case 2:
			res.Unmet = r.Bool("unmet")
		case 3:
			res.Version = r.Uint("version")
		case 4:
			res.Found = r.Bool("found")
		case 5:
			if value := r.Bytes("value"); len(value) > 0 { // an empty one is nil, as it is if no field follows
				res.Value = value
			}
		case 6:
			res.TTL = r.Int("ttl")
		case 7:
			res.Number = r.Int("number")
		case 8:
			res.Items = r.items()
		case 9:
			res.Next = r.Bytes("next")
		case 10:
			res.Detail = r.Bytes("detail")
		case 11:
			res.Results = r.results()
		}
	}
	return res
}

// results reads those of a transaction's operations.
func (r *Decoder) results() (results []Result) {
	n := r.List("results", MaxTxnList)
	results = slices.Grow(results, min(n, MaxTxnCommands)) // a damaged count must not cost much memory
	for ; n > 0 && r.err == nil; n-- {
		if len(results) == MaxTxnCommands {
			results = slices.Grow(results, min(n, len(r.b)))
		}
		results = append(results, r.result(false))
	}
	return results
}

func (r *Decoder) items() []Item {
	const least = 6 // bytes of an item
	n := r.List("items", len(r.b)/least)
	if n == 0 {
		return nil
	}
	items := make([]Item, n)
	for i := range items {
		r.Tuple("item", 5)
		items[i] = Item{
			Key: r.Bytes("item.key"), Version: r.Uint("item.version"), Found: r.Bool("item.found"),
			Value: r.Bytes("item.value"), TTL: r.Int("item.ttl"),
		}
	}
	return items
}
