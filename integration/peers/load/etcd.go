package main

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type etcd struct {
	*clientv3.Client
	session *concurrency.Session // whose lease holds the locks
}

func openEtcd(_ context.Context, endpoint string) (store, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: requestTimeout})
	if err != nil {
		return nil, err
	}
	s, err := concurrency.NewSession(c)
	return etcd{c, s}, err
}

func (e etcd) lock(ctx context.Context, name string) error {
	m := concurrency.NewMutex(e.session, name)
	if err := m.Lock(ctx); err != nil {
		return err
	}
	return m.Unlock(ctx)
}

func etcdLeads(ctx context.Context, endpoint string) (bool, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
	if err != nil {
		return false, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	status, err := c.Status(ctx, endpoint)
	return err == nil && status.Leader == status.Header.MemberId, err
}

func (e etcd) set(ctx context.Context, key string, value []byte) error {
	_, err := e.Put(ctx, key, string(value))
	return err
}

// get is linearizable, etcd's own default.
func (e etcd) get(ctx context.Context, key string) error {
	_, err := e.Get(ctx, key)
	return err
}

// job is not measured: etcd has no queues.
func (etcd) job(context.Context, []byte) error { return errors.ErrUnsupported }
