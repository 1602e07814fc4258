package client

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

func TestWriteOptionsReachTheCluster(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newRecorder(t)
		var got op.Op
		s.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
			got = req.Op
			return op.Result{}, nil
		}
		c := s.client(t, Config{})
		for _, tc := range []struct {
			opts []WriteOption
			want op.Set
		}{
			{nil, op.Set{}},
			{[]WriteOption{Protected(), WithTTL(1500 * time.Millisecond)}, op.Set{Protect: true, TTL: 1500}},
			{[]WriteOption{KeepTTL()}, op.Set{KeepTTL: true, KeepProtection: true}},
		} {
			if _, err := c.Set(t.Context(), "k", nil, tc.opts...); err != nil {
				t.Fatal(err)
			}
			tc.want.Key = []byte("k")
			if !reflect.DeepEqual(got, tc.want) {
				t.Errorf("sent %+v, want %+v", got, tc.want)
			}
		}
	})
}

func TestBoundsAreCheckedBeforeSending(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newRecorder(t)
		c := s.client(t, Config{})
		long := string(make([]byte, op.MaxLongKey+1))
		for name, err := range map[string]error{
			"empty key":      c.Persist(t.Context(), ""),
			"long key":       c.Persist(t.Context(), long),
			"zero ttl":       c.Expire(t.Context(), "k", 0),
			"negative ttl":   c.Expire(t.Context(), "k", -time.Second),
			"ttl below 1 ms": c.Expire(t.Context(), "k", time.Millisecond-1),
			"zero set ttl":   second(c.Set(t.Context(), "k", nil, WithTTL(0))),
			"ttl and keep":   second(c.Set(t.Context(), "k", nil, WithTTL(time.Hour), KeepTTL())),
			"long value":     second(c.Set(t.Context(), "k", make([]byte, op.MaxValueLimit+1))),
			"keep for many":  second(c.SetMany(t.Context(), []Pair{{Key: "k"}}, KeepTTL())),
		} {
			var e *op.Error
			if !errors.Is(err, ErrRefused) || !errors.As(err, &e) || e.Field == "" {
				t.Errorf("%s: err = %v, want a refusal that names the field", name, err)
			}
		}
		if s.sent.Load() > 0 {
			t.Errorf("%d requests were sent all the same", s.sent.Load())
		}
	})
}

func second[T any](_ T, err error) error { return err }
