package requests

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
)

// The workflows of locks, reservations and idempotent work.

// locksWorkflow has a lock and a rate limit for each item. The item's bytes are written under its lock.
var locksWorkflow = workflow{name: "locks", steps: []step{
	{name: "acquire", covers: "acquire http:lock", viaGo: forEach(goAcquire), viaHTTP: forEach(httpAcquire)},
	{name: "list", covers: "scan-locks http:listLocks", viaGo: goListLocks, viaHTTP: httpListLocks},
	{name: "renew", covers: "renew holder http:renewLock", viaGo: forEach(goRenew), viaHTTP: forEach(httpRenew)},
	{name: "write", covers: "fenced held", stores: true, viaGo: forEach(goWriteFenced), viaHTTP: forEach(httpWriteFenced)},
	{name: "read", viaGo: (*batch).checkValues},
	{name: "delete", covers: "admit", viaGo: goDeleteFenced},
	{name: "release", covers: "release http:unlock", viaGo: forEach(goRelease), viaHTTP: forEach(httpRelease("/-/locks/"))},
	{name: "limit", covers: "take http:take", viaGo: forEach(goTake), viaHTTP: forEach(httpTake)},
}}

// owner is as long as the item, if the limit allows.
func (b *batch) owner(i int) string { return value(i, min(b.shape.size, op.MaxOwner)) }

func goAcquire(b *batch, i int) error {
	grant, err := b.client.Acquire(b.ctx, b.name(i), client.LockTTL(lease), client.LockOwner(b.owner(i)))
	b.tokens[i] = grant.Token
	return err
}

func httpAcquire(b *batch, i int) error {
	grant, err := b.call(http.MethodPost, "/-/locks/"+b.name(i), object{"ttl": lease.String(), "owner": b.owner(i)})
	b.tokens[i] = grant.Token
	return err
}

func goListLocks(b *batch) error {
	return checkList(b.newTally(b.owner), b.client.Locks(b.ctx, b.prefix), func(l client.NamedHolder) (string, string) { return l.Name, l.Owner })
}

func httpListLocks(b *batch) error {
	res, err := b.call(http.MethodGet, "/-/locks?prefix="+b.prefix, nil)
	if err != nil {
		return err
	}
	listed := b.newTally(b.owner)
	for _, l := range res.Locks {
		listed.add(l.Key, l.Owner)
	}
	return listed.checkFirstPage()
}

func goRenew(b *batch, i int) error {
	holder, err := b.client.Holder(b.ctx, b.name(i))
	return errors.Join(want(holder.Owner, b.owner(i), err), b.client.Renew(b.ctx, b.name(i), b.tokens[i], lease))
}

func httpRenew(b *batch, i int) error {
	return b.send(http.MethodPut, "/-/locks/"+b.name(i), object{"token": b.tokens[i], "ttl": lease.String()})
}

func goWriteFenced(b *batch, i int) error {
	_, err := b.client.UnderToken(b.name(i), b.tokens[i]).Set(b.ctx, b.name(i), []byte(b.body(i)))
	return err
}

func httpWriteFenced(b *batch, i int) error {
	return b.callInto(new(any), http.MethodPut, "/"+b.name(i), b.body(i), "Ringraft-Fence", fmt.Sprint(b.name(i), "=", b.tokens[i]))
}

// goDeleteFenced deletes all keys in one transaction, under the first lock.
func goDeleteFenced(b *batch) error {
	var txn client.Txn
	for _, name := range b.names() {
		txn.Then = append(txn.Then, client.DeleteOp(name))
	}
	res, err := b.client.UnderToken(b.name(0), b.tokens[0]).Txn(b.ctx, txn)
	return want(len(res.Results), b.shape.keys, err)
}

func goRelease(b *batch, i int) error { return b.client.Release(b.ctx, b.name(i), b.tokens[i]) }

func httpRelease(path string) func(*batch, int) error {
	return func(b *batch, i int) error {
		return b.send(http.MethodDelete, fmt.Sprint(path, b.name(i), "?token=", b.tokens[i]), nil)
	}
}

func goTake(b *batch, i int) error {
	taken, err := b.client.Take(b.ctx, b.name(i), 1, client.Rate{Units: 10, Per: lease})
	return want(taken.Left, 9, err)
}

func httpTake(b *batch, i int) error {
	taken, err := b.call(http.MethodPost, "/-/limits/"+b.name(i), object{"rate": 10, "per": lease.String()})
	return want(taken.Left, 9, err)
}

// semaphoreWorkflow has one lock, and each item is a holder. Each change of a lock copies its list: see docs/decisions/0044-fencing.md.
var semaphoreWorkflow = workflow{name: "semaphore", limits: shape{keys: op.MaxKeys, size: op.MaxOwner}, steps: []step{
	{name: "acquire", isQuadratic: true, viaGo: forEach(goShare), viaHTTP: forEach(httpShare)},
	{name: "show", covers: "show-lock place http:showLock http:showReservation", viaGo: goShowLock, viaHTTP: httpShowLock},
	{name: "release", isQuadratic: true, viaGo: forEach(func(b *batch, i int) error { return b.client.Release(b.ctx, b.prefix, b.tokens[i]) })},
}}

func goShare(b *batch, i int) error {
	grant, err := b.client.Acquire(b.ctx, b.prefix, client.Shared(), client.LockTTL(lease), client.LockOwner(b.owner(i)))
	b.tokens[i] = grant.Token
	return err
}

func httpShare(b *batch, i int) error {
	grant, err := b.call(http.MethodPost, "/-/locks/"+b.prefix, object{"shared": true, "ttl": lease.String(), "owner": b.owner(i)})
	b.tokens[i] = grant.Token
	return err
}

// checkOwners takes the owners of a lock by their tokens.
func (b *batch) checkOwners(owners map[uint64]string, err error) error {
	if err := want(len(owners), b.shape.keys, err); err != nil {
		return err
	}
	return b.each(func(i int) error { return want(owners[b.tokens[i]], b.owner(i), nil) })
}

// goShowLock also sends the operation with which a waiter looks for its place.
func goShowLock(b *batch) error {
	holders, err := b.client.Holders(b.ctx, b.prefix)
	owners := map[uint64]string{}
	for _, h := range holders {
		owners[h.Token] = h.Owner
	}
	place, asked := direct.Of(b.client).Ask(b.ctx, lockop.Place{Name: []byte(b.prefix), Token: b.tokens[0]}, client.Fresh)
	return errors.Join(b.checkOwners(owners, err), want(place.Found, true, asked))
}

func httpShowLock(b *batch) (all error) {
	for _, path := range []string{"/-/locks/", "/-/reservations/"} {
		res, err := b.call(http.MethodGet, path+b.prefix, nil)
		owners := map[uint64]string{}
		for _, p := range res.Places {
			owners[p.Token] = p.Owner
		}
		all = errors.Join(all, b.checkOwners(owners, err))
	}
	return all
}

// reservationsWorkflow has a reservation for each item. Its confirmation stores the item. The Go client has one call for all items.
var reservationsWorkflow = workflow{name: "reservations", steps: []step{
	{name: "reserve", covers: "http:reserve", viaGo: goReserve, viaHTTP: forEach(httpReserve)},
	{name: "confirm", covers: "http:confirm", stores: true, viaGo: goConfirm, viaHTTP: forEach(httpConfirm)},
	{name: "read", viaGo: (*batch).checkValues},
	{name: "cancel", covers: "http:cancel", viaGo: forEach(goRelease), viaHTTP: forEach(httpRelease("/-/reservations/"))},
	{name: "delete", viaGo: func(b *batch) error { return b.deleteKeys("") }},
}}

func goReserve(b *batch) error {
	all, err := b.client.ReserveAll(b.ctx, b.names(), lease)
	for i, r := range all {
		b.tokens[i] = r.Token
	}
	return err
}

func httpReserve(b *batch, i int) error {
	grant, err := b.call(http.MethodPost, "/-/reservations/"+b.name(i), object{"hold": lease.String()})
	b.tokens[i] = grant.Token
	return err
}

func goConfirm(b *batch) error {
	var all []client.Reservation
	var effects []client.Op
	for i, name := range b.names() {
		all = append(all, client.Reservation{Name: name, Token: b.tokens[i]})
		effects = append(effects, client.SetOp(name, []byte(b.body(i))))
	}
	return b.client.Confirm(b.ctx, all, effects...)
}

func httpConfirm(b *batch, i int) error {
	effects := []object{{"set": object{"key": b.name(i), "value": b.body(i)}}}
	return b.send(http.MethodPut, "/-/reservations/"+b.name(i), object{"token": b.tokens[i], "effects": effects})
}

// idempotencyWorkflow has a work for each item. The item's bytes are first its result, and then a value that is written once.
var idempotencyWorkflow = workflow{name: "idempotency", steps: []step{
	{name: "begin", covers: "http:begin http:fail", viaGo: forEach(goBegin), viaHTTP: forEach(httpBeginTwice)},
	{name: "complete", covers: "http:complete", stores: true, viaGo: forEach(goComplete), viaHTTP: forEach(httpComplete)},
	{name: "repeat", viaGo: forEach(goRepeat), viaHTTP: forEach(httpRepeat)},
	{name: "forget", viaGo: func(b *batch) error { return b.deleteKeys("idempotency/") }},
	{name: "once", covers: "once-rationed", stores: true, viaGo: forEach(goOnce), viaHTTP: forEach(httpOnce)},
	{name: "read", viaGo: (*batch).checkValues},
	{name: "delete", viaGo: func(b *batch) error { return b.deleteKeys("", "inbox/test/") }},
}}

func goBegin(b *batch, i int) error {
	work, err := b.client.Claim(b.ctx, b.name(i), []byte(b.name(i)), lease, client.LockTTL(lease))
	if err == nil {
		b.tokens[i] = work.Token
	}
	return err
}

func httpBegin(b *batch, i int) (reply, error) {
	work, err := b.call(http.MethodPost, "/-/idempotency/"+b.name(i), object{"request": b.name(i), "ttl": lease.String()})
	b.tokens[i] = work.Token
	return work, err
}

// httpBeginTwice lets the first attempt at some of the items fail.
func httpBeginTwice(b *batch, i int) error {
	_, err := httpBegin(b, i)
	if err != nil || i%10 > 0 {
		return err
	}
	if err := httpRelease("/-/idempotency/")(b, i); err != nil {
		return err
	}
	_, err = httpBegin(b, i)
	return err
}

func goComplete(b *batch, i int) error {
	return b.client.Claimed(b.name(i), b.tokens[i], []byte(b.name(i)), lease).Complete(b.ctx, []byte(b.body(i)))
}

func httpComplete(b *batch, i int) error {
	return b.send(http.MethodPut, "/-/idempotency/"+b.name(i), object{"token": b.tokens[i], "request": b.name(i), "value": b.body(i)})
}

func goRepeat(b *batch, i int) error {
	work, err := b.client.Claim(b.ctx, b.name(i), []byte(b.name(i)), lease)
	if err != nil {
		return err
	}
	return want(string(work.Result), b.body(i), nil)
}

func httpRepeat(b *batch, i int) error {
	work, err := httpBegin(b, i)
	return want(work.Value, b.body(i), err)
}

func goOnce(b *batch, i int) error {
	done, err := b.client.Once(b.ctx, "test", b.name(i), lease, client.Txn{Then: []client.Op{client.SetOp(b.name(i), []byte(b.body(i)))}})
	return want(done, true, err)
}

func httpOnce(b *batch, i int) error {
	return b.callInto(new(any), http.MethodPut, "/"+b.name(i), b.body(i), "Idempotency-Key", b.name(i))
}
