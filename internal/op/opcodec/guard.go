package opcodec

import (
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Forbids returns why a user may not do an operation, or nil. Every front asks it, and nobody else decides. An operation that it does
// not know needs the ability admin.
func Forbids(o op.Op, u *access.User) *op.Error {
	if u.MayAll() {
		return nil
	}
	return forbids(o, &asking{User: u, request: o})
}

// asking is a user with a request. Its operation can be a part of the request.
type asking struct {
	*access.User
	request   op.Op
	described map[string][]byte // see mediaOf
}

func forbids(o op.Op, u *asking) *op.Error {
	switch {
	case u.OnlyRedis() && !op.Has(o, op.ForStrangers):
		return forbidden(u, "use", "other protocols than that of Redis: its ACL rules have no equivalent there")
	case !u.Observes() && (o.Code() == op.CodeStatus || o.Code() == op.CodeHistory):
		return forbidden(u, "see", "the status of the cluster: its ACL rules forbid INFO")
	case op.Has(o, op.ForStrangers), op.Has(o, op.ForAll) && (u.Unknown() || u.User != nil && u.Name() != ""):
		return nil
	case u.Unknown():
		return op.Unavailable("this node does not know the users of the cluster yet")
	case u.Barred():
		return &op.Error{Kind: op.KindForbidden, Message: access.ErrProtected.Error()}
	case u.User == nil || u.Name() == "":
		return &op.Error{Kind: op.KindForbidden, Message: "log in first: this cluster has users"}
	}
	switch o := o.(type) {
	case txnop.Txn:
		return forbidsTxn(o, u)
	case txnop.Once:
		if _, named := u.namedBy(o.Key); named { // it shows the value at the key, or writes a protected one
			if err := forbidsAny([]op.Op{op.Get{Key: o.Key}, op.Set{Key: o.Key, Protect: true}}, u); err != nil {
				return err
			}
		}
		return forbidsTxn(o.Txn, u)
	case txnop.Series:
		if o.HasNames() { // only a node can send them
			return forbidsAny(o.Ops[1:], u)
		}
		return forbidsAny(o.Ops, u)
	case txnop.Fenced:
		if !u.Reads(o.Name) {
			return forbidden(u, "read", "the lock")
		}
		return forbids(o.Op, u)
	case op.Scan:
		if !u.May(access.Scan) {
			return lacksAbility(u, access.Scan)
		}
		return forbidsUnless(u.ReadsAll(o.Prefix), u, "read", "all keys with this prefix")
	case clusterop.Clear:
		return forbidsUnless(u.WritesAll(o.Prefix), u, "write", "all keys with this prefix")
	case op.Follow:
		if string(o.Key) == op.NamedChanges || string(o.Key) == op.LoggedMessages {
			return lacksAbility(u, access.Admin)
		}
		if string(o.Key) == op.EvictedKeys {
			return forbidsUnless(u.ReadsAll(nil), u, "read", "all keys")
		}
		return forbidsUnless(u.ReadsAll(o.Key) || !o.Prefix && u.Reads(o.Key), u, "read", "the key")
	case outboxop.ReadEvents:
		return forbidsUnless(u.Reads(o.Outbox), u, "read", "the outbox")
	case outboxop.ShowOutbox:
		return forbidsUnless(u.Reads(o.Outbox), u, "read", "the outbox")
	case lockop.Release:
		if o.Broken { // it comes into the events of the cluster
			return lacksAbility(u, access.Admin)
		}
	case op.Set:
		if o.Protect && !u.May(access.Protect) {
			return lacksAbility(u, access.Protect)
		}
	case op.MSet:
		if o.Protect && !u.May(access.Protect) {
			return lacksAbility(u, access.Protect)
		}
	}
	keys, keyful := o.(op.Keyful)
	if class := op.ClassOf(o); class > op.ClassWrite || !keyful || op.Has(o, op.ForAdmins) || keys.NumSlots() == 0 {
		return lacksAbility(u, access.Admin)
	}
	reads, writes := op.Has(o, op.ReadOnly) || op.Has(o, op.Counts) || showsValue(o), !op.Has(o, op.ReadOnly)
	for i := range keys.NumSlots() {
		switch key, named := u.namedBy(keys.KeyAt(op.XXHash, i)); { // names are the same for all hashes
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
func showsValue(o op.Op) bool {
	switch o := o.(type) {
	case op.Set:
		return o.Cond.Tells()
	case op.Delete:
		return o.Cond.Tells()
	case op.Expire:
		return o.Cond.Tells()
	case op.MSet:
		return o.Cond.Tells()
	case op.MDelete:
		return o.Cond.Tells()
	case op.Splice:
		return len(o.Mask) > 0
	}
	return false // operations with the trait Counts always do
}

func forbidsTxn(o txnop.Txn, u *asking) *op.Error {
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

func forbidsAny(ops []op.Op, u *asking) *op.Error {
	for _, o := range ops {
		if err := forbids(o, u); err != nil {
			return err
		}
	}
	return nil
}

func forbidsUnless(allowed bool, u *asking, verb, what string) *op.Error {
	if allowed {
		return nil
	}
	return forbidden(u, verb, what)
}

func forbidden(u *asking, verb, what string) *op.Error {
	return &op.Error{Kind: op.KindForbidden, Message: "the user " + u.Name() + " may not " + verb + " " + what}
}

func lacksAbility(u *asking, a access.Ability) *op.Error {
	return &op.Error{Kind: op.KindForbidden, Message: "the user " + u.Name() + " lacks the ability " + a.Names()[0]}
}

// namedBy returns what a client has named: a key, or a lock. It has named nothing if the record is one that the nodes keep for themselves.
func (u *asking) namedBy(key []byte) (name []byte, named bool) {
	switch kind := op.KindOf(key); {
	case kind == op.ValueKind:
		return key, key != nil
	case kind == op.MediaKind:
		return u.mediaOf(key), true
	case kind.Has(op.OfFronts):
		return nil, false
	}
	return key[op.AttachedHead:], true
}

// mediaOf returns the key whose media type stands at a key, if the request names it, too. Otherwise it can be any key. Then
// mediaOf returns the empty prefix, which is only for users who may use all keys.
func (u *asking) mediaOf(key []byte) []byte {
	if u.described == nil {
		u.described = map[string][]byte{}
		for _, named := range op.XXHash.Keys(u.request) {
			if op.KindOf(named) == op.ValueKind {
				u.described[string(op.XXHash.MediaKey(named))] = named
				u.described[string(op.RedisHash.MediaKey(named))] = named
			}
		}
	}
	return u.described[string(key)]
}
