package web

import (
	"context"
	"errors"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

var (
	errChanged = errors.New("the value has changed since it was loaded: reload it, and try again")
	errExists  = errors.New("that name exists already: edit it, or choose another name")
	errNoKey   = notFound("this key does not exist: it was deleted or evicted, or it has expired")
)

// notFound is op.ErrNotFound in other words.
type notFound string

func (e notFound) Error() string { return string(e) }
func (notFound) Unwrap() error   { return op.ErrNotFound }

// record is a key, with a client that has the rights of the request's user.
type record struct {
	client *client.Client
	key    string
}

func (k record) op(command string, args ...string) client.Op {
	return client.CommandOp(command, k.key, args...)
}

func (k record) do(ctx context.Context, command string, args ...string) (client.Answer, error) {
	return k.client.Command(ctx, command, k.key, args...)
}

// commit applies all operations if the key meets a condition. Otherwise it returns errChanged.
func (k record) commit(ctx context.Context, when client.WriteOption, ops ...client.Op) error {
	res, err := k.client.Txn(ctx, client.Txn{If: []client.Compare{client.When(k.key, when)}, Then: ops})
	if err == nil && !res.Met {
		return errChanged
	}
	return err
}

const stringType = "string"

// summary describes a key without its value.
type summary struct {
	kind    string // as TYPE of Redis names it
	size    int64  // bytes of a string, elements of a collection
	ttl     int64  // ms; 0: none
	version uint64
}

func (k record) summary(ctx context.Context) (summary, error) {
	stat, err := k.client.Do(ctx, client.StatOp(k.key))
	if err != nil {
		return summary{}, err
	}
	if !stat.Found {
		return summary{}, op.ErrNotFound
	}
	s := summary{op.TypeOf(op.Record{Value: stat.Value.Bytes, Tree: true}), stat.Number, stat.Value.TTL.Milliseconds(), stat.Value.Version}
	if elements, err := k.as(s.kind); err == nil {
		length, err := k.client.Do(ctx, elements.length())
		s.size = length.Number
		return s, err
	}
	return s, nil
}
