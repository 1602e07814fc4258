package op

import "cmp"

// ClaimLoads takes the load leases of keys of one group. It gets none for a key that has a usable value, or whose lease belongs to another
// owner. Result: Items has one item per key. Its Version is the token of the lease, or 0. For a new lasting lease, Found says that the
// last load was outdated or has shared its result, see [ShareLoads].
type ClaimLoads struct {
	Loads []Load
	Owner uint64 // random
	TTL   int64  // of the leases, in ms
	// Lasting asks for leases that a write or delete only marks as outdated. An outdated lease of the same owner is replaced.
	Lasting bool
}

func (o ClaimLoads) Code() Code {
	if o.Lasting {
		return CodeClaimLasting
	}
	return CodeClaimLoads
}

func (o ClaimLoads) NumSlots() int              { return len(o.Loads) }
func (o ClaimLoads) KeyAt(_ Hash, i int) []byte { return o.Loads[i].Key }
func (ClaimLoads) MayIdle() bool                { return true }

func (o ClaimLoads) Check(l Limits) *Error {
	return cmp.Or(checkKeys(keysOfLoads(o.Loads), l), checkLeaseOwner(o.Owner), CheckMillis("ttl", o.TTL, MinLease, MaxLoadLease))
}

func (o ClaimLoads) AppendTo(b []byte) []byte {
	return AppendInt(AppendUint(appendLoads(b, o.Loads), o.Owner), o.TTL)
}

func (r *Decoder) claimLoads() Op   { return r.claim(false) }
func (r *Decoder) claimLasting() Op { return r.claim(true) }

func (r *Decoder) claim(lasting bool) Op {
	return ClaimLoads{Loads: r.loads(), Owner: r.Uint("owner"), TTL: r.Int("ttl"), Lasting: lasting}
}

// mayReplace reports whether the claim may take the place of a lease.
func (o ClaimLoads) mayReplace(l loadLease) bool {
	return l.token == 0 || l.outdated && l.owner == o.Owner
}

// look returns the tokens that the owner has already, and the positions of the keys that need a new lease.
func (o ClaimLoads) look(v View) (res Result, free []int) {
	res.Items = make([]Item, len(o.Loads))
	for i, l := range o.Loads {
		rec, found := v.Peek(l.Key)
		lease := leaseOf(v, l.Key)
		switch {
		case rec.isCollection():
			return Fail(ErrWrongType), nil
		case !l.isNeeded(rec, found):
		case o.mayReplace(lease):
			free = append(free, i)
		case lease.owner == o.Owner:
			res.Items[i].Version = lease.token
		}
	}
	return res, free
}

// Idle answers a claim that needs no new lease.
func (o ClaimLoads) Idle(v View) (Result, bool) {
	res, free := o.look(v)
	return res, len(free) == 0
}

func (o ClaimLoads) Apply(s State) Result {
	if err := o.Check(Limits{}); err != nil {
		return Fail(err) // a log must not hold it
	}
	res, free := o.look(s)
	for _, i := range free {
		token, err := o.grant(s, o.Loads[i].Key)
		if err != nil {
			return Fail(err) // the owner releases the earlier ones
		}
		res.Items[i].Version = token
		res.Items[i].Found = o.Lasting && isContested(s, o.Loads[i].Key)
	}
	return res
}

// grant returns 0 if another key of the claim has taken the same record.
func (o ClaimLoads) grant(s State, key []byte) (token uint64, err *Error) {
	if !o.mayReplace(leaseOf(s, key)) {
		return 0, nil
	}
	token = s.LastVersion(s.SlotHash().SlotOf(key)) + 1
	lease := loadLease{owner: o.Owner, token: token, lasting: o.Lasting}
	rec := Record{Value: lease.encode(key), Deadline: s.Now() + o.TTL, Protected: true, Rationed: true}
	_, _, err = s.Store(s.SlotHash().LeaseKey(key), rec)
	return token, err
}

// RenewLoads extends or releases the load leases that an owner has for keys of one group. Result: Items has one item per key. Its Version is
// the token of the lease, or 0 if the owner had none any more. See also [Item.IsOutdatedLease].
type RenewLoads struct {
	Keys  [][]byte
	Owner uint64
	TTL   int64 // from now on, in ms; 0 releases the leases
}

func (RenewLoads) Code() Code                   { return CodeRenewLoads }
func (o RenewLoads) NumSlots() int              { return len(o.Keys) }
func (o RenewLoads) KeyAt(_ Hash, i int) []byte { return o.Keys[i] }

func (o RenewLoads) Check(l Limits) *Error {
	return cmp.Or(checkKeys(o.Keys, l), checkLeaseOwner(o.Owner), CheckMillis("ttl", o.TTL, 0, MaxLoadLease))
}

func (o RenewLoads) AppendTo(b []byte) []byte {
	return AppendInt(AppendUint(AppendKeys(b, o.Keys), o.Owner), o.TTL)
}

func (r *Decoder) renewLoads() Op {
	return RenewLoads{Keys: r.keys(), Owner: r.Uint("owner"), TTL: r.Int("ttl")}
}

func (o RenewLoads) Apply(s State) Result {
	if err := o.Check(Limits{}); err != nil {
		return Fail(err) // a log must not hold it
	}
	items := make([]Item, len(o.Keys))
	for i, key := range o.Keys {
		lease := leaseOf(s, key)
		if lease.owner != o.Owner {
			continue
		}
		items[i] = lease.item()
		if o.TTL != 0 {
			s.Amend(s.SlotHash().LeaseKey(key), s.Now()+o.TTL, true)
			continue
		}
		s.Remove(s.SlotHash().LeaseKey(key))
		switch {
		case lease.outdated:
			markContested(s.(Group), key)
		case lease.lasting:
			markUnstored(s.(Group), key, lease.token)
		}
	}
	return Result{Items: items}
}
