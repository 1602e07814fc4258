package objectstore

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
)

// attempts is how often a request is sent. The library pauses for less than a second after each failure. See also [Retry].
const attempts = 3

// s3Store is a store under a prefix of a bucket.
type s3Store struct {
	s3Location
	client     *minio.Core
	transport  *transport
	retry      Retry
	partMemory chan []byte // is empty while an upload has a part in it
}

func openBucket(u *url.URL, o Options) (Store, error) {
	location, err := parseS3Location(u, o)
	if err != nil {
		return nil, err
	}
	keys, err := findCredentials(o, location.iam)
	if err != nil {
		return nil, err
	}
	transport, err := newTransport(o.env("AWS_CA_BUNDLE"))
	if err != nil {
		return nil, err
	}
	endpoint := cmp.Or(location.endpoint, &url.URL{Scheme: "https", Host: "s3.amazonaws.com"})
	client, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds:      keys,
		Secure:     endpoint.Scheme == "https",
		Region:     location.region,
		Transport:  transport,
		MaxRetries: attempts,
	})
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", location, err)
	}
	client.SetS3EnableDualstack(!location.ipv4Only)
	s := &s3Store{s3Location: location, client: client, transport: transport, retry: o.Retry, partMemory: make(chan []byte, 1)}
	s.partMemory <- nil
	return s, nil
}

func (s *s3Store) Close() error {
	s.transport.base.CloseIdleConnections()
	return nil
}

func (s *s3Store) List(ctx context.Context, folder, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if err := checkFolder(folder); err != nil {
			yield(Object{}, err)
			return
		}
		last := after
		for finished := false; !finished; {
			err := s.do(ctx, "listing", folder, func() error {
				from := last
				err := s.listAfter(ctx, folder, from, func(o Object) bool {
					last = o.Name
					return yield(o, nil)
				})
				finished = err == nil
				if last != from {
					return nil // after progress, the patience begins again
				}
				return err
			})
			if err != nil {
				yield(Object{}, err)
				return
			}
		}
	}
}

func (s *s3Store) listAfter(ctx context.Context, folder, after string, visit func(Object) (more bool)) error {
	options := minio.ListObjectsOptions{Prefix: s.prefix + folder, Recursive: true, FetchOwner: new(false)}
	// Stores disagree about a start outside the prefix.
	if after != folder && strings.HasPrefix(after, folder) {
		options.StartAfter = s.prefix + after
	}
	for object := range s.client.ListObjectsIter(ctx, s.bucket, options) {
		if object.Err != nil {
			return object.Err
		}
		name := strings.TrimPrefix(object.Key, s.prefix)
		if name <= after || !isName(name) { // Web consoles mark folders with objects that end in a slash.
			continue
		}
		more := visit(Object{Name: name, Size: object.Size})
		if !more {
			return nil
		}
	}
	return ctx.Err() // The library ends a cancelled listing as if it were complete.
}

// Delete sends up to 1,000 names per request.
func (s *s3Store) Delete(ctx context.Context, names []string) error {
	if err := checkNames(names...); err != nil {
		return err
	}
	objects := func(yield func(minio.ObjectInfo) bool) {
		for _, name := range names {
			if !yield(minio.ObjectInfo{Key: s.prefix + name}) {
				return
			}
		}
	}
	results, err := s.client.RemoveObjectsWithIter(ctx, s.bucket, objects, minio.RemoveObjectsOptions{})
	if err != nil {
		return s.explain("deleting in", "", err)
	}
	for result := range results {
		if result.Err != nil && errorCode(result.Err) != minio.NoSuchKey {
			return s.explain("deleting", strings.TrimPrefix(result.ObjectName, s.prefix), result.Err)
		}
	}
	return s.explain("deleting in", "", ctx.Err())
}
