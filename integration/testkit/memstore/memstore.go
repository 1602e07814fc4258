// Package memstore is an object store in memory, with faults. It works in fake time.
package memstore

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

// Store implements [objectstore.Store].
type Store struct {
	mu      sync.Mutex
	objects map[string][]byte
	fault   func(context.Context) error
}

// New returns a store with some objects, which may be nil.
func New(objects map[string][]byte) *Store {
	s := &Store{objects: map[string][]byte{}}
	maps.Copy(s.objects, objects)
	return s
}

// SetFault sets a function that runs before each request, and before each object is deleted. Its error fails that. Nil removes it.
func (s *Store) SetFault(fault func(context.Context) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = fault
}

// Objects returns a copy of the map of all objects.
func (s *Store) Objects() map[string][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.objects)
}

func (s *Store) request(ctx context.Context, do func()) error {
	s.mu.Lock()
	fault := s.fault
	s.mu.Unlock()
	if fault != nil {
		if err := fault(ctx); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
	return ctx.Err()
}

func (s *Store) Put(ctx context.Context, name string, content []byte) error {
	return s.request(ctx, func() { s.objects[name] = bytes.Clone(content) })
}

func (s *Store) Create(ctx context.Context, name string, content []byte) error {
	var found bool
	err := s.request(ctx, func() {
		_, found = s.objects[name]
		if !found {
			s.objects[name] = bytes.Clone(content)
		}
	})
	if err == nil && found {
		return fs.ErrExist
	}
	return err
}

func (s *Store) Upload(ctx context.Context, name string, content io.Reader, _ int64) error {
	all, err := io.ReadAll(content)
	if err != nil {
		return err
	}
	return s.Put(ctx, name, all)
}

func (s *Store) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	var content []byte
	var found bool
	err := s.request(ctx, func() { content, found = s.objects[name] })
	if err == nil && !found {
		err = fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(content)), err
}

func (s *Store) List(ctx context.Context, folder, after string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		var found []objectstore.Object
		err := s.request(ctx, func() {
			for name, content := range s.objects {
				if strings.HasPrefix(name, folder) && name > after {
					found = append(found, objectstore.Object{Name: name, Size: int64(len(content))})
				}
			}
		})
		if err != nil {
			yield(objectstore.Object{}, err)
			return
		}
		slices.SortFunc(found, func(a, b objectstore.Object) int { return strings.Compare(a.Name, b.Name) })
		for _, o := range found {
			if !yield(o, nil) {
				return
			}
		}
	}
}

func (s *Store) Delete(ctx context.Context, names []string) error {
	for _, name := range names {
		if err := s.request(ctx, func() { delete(s.objects, name) }); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) DeleteUnfinished(context.Context) error { return nil }
func (s *Store) String() string                         { return "memory" }
func (s *Store) Close() error                           { return nil }
