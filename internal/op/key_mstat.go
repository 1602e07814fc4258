package op

// MStat is [MGet] without the values. Result: Items, one per key, in the same order. A collection is found too, and its Value has its
// type. Number is the length of all strings together, in bytes.
type MStat struct{ Keys [][]byte }

func (MStat) Code() Code                   { return CodeMStat }
func (o MStat) NumSlots() int              { return len(o.Keys) }
func (o MStat) KeyAt(_ Hash, i int) []byte { return o.Keys[i] }
func (o MStat) Check(l Limits) *Error      { return checkKeys(o.Keys, l) }
func (o MStat) AppendTo(b []byte) []byte   { return AppendKeys(b, o.Keys) }
func (r *Decoder) mstat() Op               { return MStat{Keys: r.keys()} }

func (o MStat) Read(v View) Result {
	res := Result{Items: make([]Item, len(o.Keys))}
	for i, key := range o.Keys {
		rec, found := v.Peek(key)
		res.Items[i] = Item{Key: key, Found: found, Version: rec.Version, TTL: UntilDeadline(rec.OwnDeadline(), v.Now())}
		if rec.isCollection() {
			res.Items[i].Value = typeByte(rec)
		} else {
			res.Number += int64(rec.Length())
		}
	}
	return res
}
