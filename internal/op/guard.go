package op

import "github.com/ringraft/ringraft/internal/auth/access"

// Forbids returns why a user may not do an operation, or nil. Every front asks it, and nobody else decides. An operation that it does
// not know needs the ability admin.
func Forbids(o Op, u *access.User) *Error {
	if u.MayAll() {
		return nil
	}
	return forbids(o, &asking{User: u, request: o})
}

// asking is a user with a request. Its operation can be a part of the request.
type asking struct {
	*access.User
	request   Op
	described map[string][]byte // see mediaOf
}

func forbids(o Op, u *asking) *Error {
	switch {
	case u.OnlyRedis() && !Has(o, ForStrangers):
		return forbidden(u, "use", "other protocols than that of Redis: its ACL rules have no equivalent there")
	case !u.Observes() && (o.Code() == CodeStatus || o.Code() == CodeHistory):
		return forbidden(u, "see", "the status of the cluster: its ACL rules forbid INFO")
	case Has(o, ForStrangers), Has(o, ForAll) && (u.Unknown() || u.User != nil && u.Name() != ""):
		return nil
	case u.Unknown():
		return Unavailable("this node does not know the users of the cluster yet")
	case u.Barred():
		return &Error{Kind: KindForbidden, Message: access.ErrProtected.Error()}
	case u.User == nil || u.Name() == "":
		return &Error{Kind: KindForbidden, Message: "log in first: this cluster has users"}
	}
	switch o := o.(type) {
	case Txn:
		return forbidsTxn(o, u)
	case Once:
		if _, named := u.namedBy(o.Key); named { // it shows the value at the key, or writes a protected one
			if err := forbidsAny([]Op{Get{Key: o.Key}, Set{Key: o.Key, Protect: true}}, u); err != nil {
				return err
			}
		}
		return forbidsTxn(o.Txn, u)
	case Series:
		if o.hasNames() { // only a node can send them
			return forbidsAny(o.Ops[1:], u)
		}
		return forbidsAny(o.Ops, u)
	case Fenced:
		if !u.Reads(o.Name) {
			return forbidden(u, "read", "the lock")
		}
		return forbids(o.Op, u)
	case Scan:
		if !u.May(access.Scan) {
			return lacksAbility(u, access.Scan)
		}
		return forbidsUnless(u.ReadsAll(o.Prefix), u, "read", "all keys with this prefix")
	case Follow:
		if string(o.Key) == NamedChanges || string(o.Key) == LoggedMessages {
			return lacksAbility(u, access.Admin)
		}
		if string(o.Key) == EvictedKeys {
			return forbidsUnless(u.ReadsAll(nil), u, "read", "all keys")
		}
		return forbidsUnless(u.ReadsAll(o.Key) || !o.Prefix && u.Reads(o.Key), u, "read", "the key")
	case ReadEvents:
		return forbidsUnless(u.Reads(o.Outbox), u, "read", "the outbox")
	case ShowOutbox:
		return forbidsUnless(u.Reads(o.Outbox), u, "read", "the outbox")
	case Release:
		if o.Broken { // it comes into the events of the cluster
			return lacksAbility(u, access.Admin)
		}
	case Set:
		if o.Protect && !u.May(access.Protect) {
			return lacksAbility(u, access.Protect)
		}
	case MSet:
		if o.Protect && !u.May(access.Protect) {
			return lacksAbility(u, access.Protect)
		}
	}
	keys, keyful := o.(Keyful)
	if class := ClassOf(o); class > ClassWrite || !keyful || Has(o, ForAdmins) || keys.NumSlots() == 0 {
		return lacksAbility(u, access.Admin)
	}
	reads, writes := Has(o, ReadOnly) || Has(o, Counts) || showsValue(o), !Has(o, ReadOnly)
	for i := range keys.NumSlots() {
		switch key, named := u.namedBy(keys.KeyAt(XXHash, i)); { // names are the same for all hashes
		case !named:
		case reads && !u.Reads(key):
			return forbidden(u, "read", "the key")
		case writes && !u.Writes(key):
			return forbidden(u, "write", "the key")
		}
	}
	return nil
}

// showsValue reports whether the answer to a write tells something about the old value.
func showsValue(o Op) bool {
	switch o := o.(type) {
	case Set:
		return o.Cond.tells()
	case Delete:
		return o.Cond.tells()
	case Expire:
		return o.Cond.tells()
	case MSet:
		return o.Cond.tells()
	case MDelete:
		return o.Cond.tells()
	case Splice:
		return len(o.Mask) > 0
	}
	return false // operations with the trait Counts always do
}

func forbidsTxn(o Txn, u *asking) *Error {
	for _, c := range o.Compares {
		if key, named := u.namedBy(c.Key); named && !u.Reads(key) {
			return forbidden(u, "read", "the key")
		}
	}
	if err := forbidsAny(o.Then, u); err != nil {
		return err
	}
	return forbidsAny(o.Else, u)
}

func forbidsAny(ops []Op, u *asking) *Error {
	for _, o := range ops {
		if err := forbids(o, u); err != nil {
			return err
		}
	}
	return nil
}

func forbidsUnless(allowed bool, u *asking, verb, what string) *Error {
	if allowed {
		return nil
	}
	return forbidden(u, verb, what)
}

func forbidden(u *asking, verb, what string) *Error {
	return &Error{Kind: KindForbidden, Message: "the user " + u.Name() + " may not " + verb + " " + what}
}

func lacksAbility(u *asking, a access.Ability) *Error {
	return &Error{Kind: KindForbidden, Message: "the user " + u.Name() + " lacks the ability " + a.Names()[0]}
}

// namedBy returns what a client has named: a key, or a lock. It has named nothing if the record is one that the nodes keep for themselves.
func (u *asking) namedBy(key []byte) (name []byte, named bool) {
	switch kind := KindOf(key); {
	case kind == ValueKind:
		return key, key != nil
	case kind == MediaKind:
		return u.mediaOf(key), true
	case kind.Has(OfFronts):
		return nil, false
	}
	return key[attachedHead:], true
}

// mediaOf returns the key whose media type stands at a key, if the request names it, too. Otherwise it can be any key. Then
// mediaOf returns the empty prefix, which is only for users who may use all keys.
func (u *asking) mediaOf(key []byte) []byte {
	if u.described == nil {
		u.described = map[string][]byte{}
		for _, named := range XXHash.Keys(u.request) {
			if KindOf(named) == ValueKind {
				u.described[string(XXHash.MediaKey(named))] = named
				u.described[string(RedisHash.MediaKey(named))] = named
			}
		}
	}
	return u.described[string(key)]
}
