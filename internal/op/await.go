package op

// Awaiter is a read that can wait until it has something to tell.
type Awaiter interface {
	Read
	// Patience is how long the answer may take, in ms. 0 is not at all.
	Patience() int64
	// Awaits reports whether res has nothing to tell yet. Then the answer comes after the change c, or after
	// most ms, unless that is 0.
	Awaits(h Hash, res *Result) (c Change, most int64, waits bool)
}

// MaxWait is the maximum patience of a read, in ms. Whoever wants to wait longer asks again. So a node that is
// cut off keeps nobody waiting for long.
const MaxWait = 5000

// Change is what a read waits for: a change of the record at Key or, with Prefix, of any record of clients
// whose key starts with it. For the key of a lock, it is a change of those who hold it, and with a
// Token, that this one gets it.
type Change struct {
	Key    []byte
	Prefix bool
	Token  uint64
}

// PatienceOf returns how long the answer to o may take on purpose, in ms.
func PatienceOf(o Op) int64 {
	if waits, ok := o.(Awaiter); ok {
		return waits.Patience()
	}
	return 0
}

func CheckWait(ms int64) *Error { return CheckMillis("wait", ms, 0, MaxWait) }
