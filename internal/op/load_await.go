package op

import "cmp"

// AwaitLoads is [MGet] once no key of it waits for a load any more. If one still does after Wait, the result is Unmet: Next is the key of
// its lease, and TTL is how long that lasts.
type AwaitLoads struct {
	Loads []Load
	Wait  int64 // how long the answer may take, in ms
}

func (AwaitLoads) Code() Code                   { return CodeAwaitLoads }
func (o AwaitLoads) NumSlots() int              { return len(o.Loads) }
func (o AwaitLoads) KeyAt(_ Hash, i int) []byte { return o.Loads[i].Key }
func (o AwaitLoads) Patience() int64            { return o.Wait }

func (o AwaitLoads) Check(l Limits) *Error {
	return cmp.Or(checkKeys(keysOfLoads(o.Loads), l), CheckWait(o.Wait))
}

func (o AwaitLoads) AppendTo(b []byte) []byte { return AppendInt(appendLoads(b, o.Loads), o.Wait) }
func (r *Decoder) awaitLoads() Op             { return AwaitLoads{Loads: r.loads(), Wait: r.Int("wait")} }

func (o AwaitLoads) Read(v View) Result {
	for _, l := range o.Loads {
		lease := leaseOf(v, l.Key)
		if lease.token != 0 && l.isNeeded(v.Peek(l.Key)) {
			return Result{Unmet: true, Next: v.SlotHash().LeaseKey(l.Key), TTL: UntilDeadline(lease.deadline, v.Now())}
		}
	}
	return MGet{Keys: keysOfLoads(o.Loads)}.Read(v)
}

// Awaits waits for a change of the first lease, or for its end.
func (AwaitLoads) Awaits(h Hash, res *Result) (c Change, most int64, waits bool) {
	return Change{Key: res.Next}, res.TTL, res.Unmet
}
