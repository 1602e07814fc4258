package op

// A restore gives all groups the records of a backup, at one instant. Its id is the epoch of the cluster map in which it began.
// Until the end, the records of the backup are beside those that the groups serve. See docs/decisions/0047-backups.md.

// Refill puts records of a backup into the state that the group of a slot gets when the restore ends. Without records, it
// says that the restore is still under way. Result: Unmet if that is over, or a later one has begun.
type Refill struct {
	Restore uint64
	Adopt
}

// Suspend lets a group serve nobody until the restore has ended. Result: Unmet if a transaction has locked keys or, with Blank,
// the group has records of clients. Then nothing has changed. Found tells the second case.
type Suspend struct {
	OnSlot  uint16 // one of the group
	Restore uint64
	Blank   bool
}

// EndRestore tells a group whether it gets the records of the backup. Then it serves again.
type EndRestore struct {
	Restore uint64
	Done    bool
	// Without FreshIDs, only versions are new after the restore.
	FreshIDs bool
}

// Restore begins a restore if ID is 0. Number is the new id then. Otherwise it ends that restore: with Done, all groups get
// the records of the backup. With Blank, the result is Unmet if the cluster has records of clients, and the restore is given up.
type Restore struct {
	ID          uint64
	Done, Blank bool
}

func (Refill) Code() Code                 { return CodeRefill }
func (o Refill) AppendTo(b []byte) []byte { return o.Adopt.AppendTo(appendUint(b, o.Restore)) }
func (r *reader) refill() Op              { return Refill{r.uint("restore"), r.adopt().(Adopt)} }
func (o Refill) Apply(s State) Result     { return s.(Target).Refill(o) }
func (o Refill) Check(l Limits) *Error    { return o.check(l) }

// KeyAt names no keys, since nothing changes at them yet.
func (Refill) KeyAt(Hash, int) []byte { return nil }

func (Suspend) Code() Code             { return CodeSuspend }
func (Suspend) NumSlots() int          { return 1 }
func (o Suspend) Slot(int) uint16      { return o.OnSlot }
func (Suspend) Check(Limits) *Error    { return nil }
func (o Suspend) Apply(s State) Result { return s.(Target).Suspend(o) }
func (o Suspend) AppendTo(b []byte) []byte {
	return appendBool(appendUint(appendUint(b, uint64(o.OnSlot)), o.Restore), o.Blank)
}
func (r *reader) suspend() Op {
	return Suspend{OnSlot: r.slot("slot"), Restore: r.uint("restore"), Blank: r.bool("blank")}
}

func (EndRestore) Code() Code          { return CodeEndRestore }
func (EndRestore) NumSlots() int       { return 0 }
func (EndRestore) Check(Limits) *Error { return nil }
func (o EndRestore) AppendTo(b []byte) []byte {
	b = appendUint(b, o.Restore)
	if o.FreshIDs { // [done]
		b = appendArray(b, 1)
	}
	return appendBool(b, o.Done)
}
func (r *reader) endRestore() Op {
	o := EndRestore{Restore: r.uint("restore"), FreshIDs: r.wrapped()}
	if o.FreshIDs {
		r.tuple("done", 1)
	}
	o.Done = r.bool("done")
	return o
}
func (o EndRestore) Apply(s State) Result {
	s.(Target).EndRestore(o)
	return Result{}
}

func (Restore) Code() Code          { return CodeRestore }
func (Restore) Check(Limits) *Error { return nil }
func (o Restore) AppendTo(b []byte) []byte {
	return appendBool(appendBool(appendUint(b, o.ID), o.Done), o.Blank)
}
func (r *reader) restore() Op {
	return Restore{ID: r.uint("id"), Done: r.bool("done"), Blank: r.bool("blank")}
}

// RestorePrivate adds the users, revoked certificates and pinned keys of a backup that the cluster lacks, all at once. Result: Detail has
// those that were added, without secrets.
type RestorePrivate struct {
	Private []byte // an encoded placement.Private
}

func (RestorePrivate) Code() Code                 { return CodeRestorePrivate }
func (o RestorePrivate) AppendTo(b []byte) []byte { return appendBytes(b, o.Private) }
func (r *reader) restorePrivate() Op              { return RestorePrivate{Private: r.bytes("private")} }

// String keeps the hashes of secrets out of logs.
func (RestorePrivate) String() string { return "the users of a backup" }

func (o RestorePrivate) Check(Limits) *Error {
	if len(o.Private) > MaxConfig {
		return Invalid("private", "has %d bytes; the limit is %d", len(o.Private), MaxConfig)
	}
	return nil
}
