package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	bucket   = "bench"
	replicas = 3
)

// natsKV is a bucket of three replicas on disk.
type natsKV struct{ jetstream.KeyValue }

func openNATS(ctx context.Context, endpoint string) (store, error) {
	_, js, err := natsConn(endpoint)
	if err != nil {
		return nil, err
	}
	kv, err := js.KeyValue(ctx, bucket)
	return natsKV{kv}, err
}

func natsConn(endpoint string) (*nats.Conn, jetstream.JetStream, error) {
	conn, err := nats.Connect("nats://" + endpoint)
	if err != nil {
		return nil, nil, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		conn.Close()
	}
	return conn, js, err
}

// natsLeads reports whether the server leads the bucket. It makes the bucket if that is not there.
func natsLeads(ctx context.Context, endpoint string) (bool, error) {
	return natsStreamLeads(ctx, endpoint, "KV_"+bucket, func(ctx context.Context, js jetstream.JetStream) error {
		_, err := js.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{
			Bucket: bucket, Replicas: replicas, Storage: jetstream.FileStorage, History: 1,
		})
		return err
	})
}

func natsStreamLeads(ctx context.Context, endpoint, name string, create func(context.Context, jetstream.JetStream) error) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, js, err := natsConn(endpoint)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if err := create(ctx, js); err != nil {
		return false, err
	}
	stream, err := js.Stream(ctx, name)
	if err != nil {
		return false, err
	}
	cluster := stream.CachedInfo().Cluster
	return cluster != nil && strings.EqualFold(cluster.Leader, conn.ConnectedServerName()), nil
}

func (n natsKV) set(ctx context.Context, key string, value []byte) error {
	_, err := n.Put(ctx, key, value)
	return err
}

func (n natsKV) get(ctx context.Context, key string) error {
	_, err := n.Get(ctx, key)
	return err
}

// lock is not measured: NATS has no locks.
func (natsKV) lock(context.Context, string) error { return errors.ErrUnsupported }

// job is for natsJobs.
func (natsKV) job(context.Context, []byte) error { return errors.ErrUnsupported }
