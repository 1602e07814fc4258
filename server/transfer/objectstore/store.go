// Package objectstore keeps immutable objects in a directory, or in S3 and its relatives.
//
// # Invariants
//
//   - Readers see all of an object or nothing.
//   - An object counts as missing only if the store works.
//   - The name of a location has no secrets.
package objectstore

import (
	"context"
	"io"
	"iter"
)

// Store has objects with names such as "log/1/7". Any goroutine may call its methods. No error contains a secret.
type Store interface {
	// Put stores an object durably, and replaces one of the same name. Readers see all of it or nothing.
	Put(ctx context.Context, name string, content []byte) error
	// Create is Put, but an existing object stays, and the error then matches [io/fs.ErrExist]. That object may be the caller's own, after a
	// lost reply. A store without conditional writes replaces it.
	Create(ctx context.Context, name string, content []byte) error
	// Upload is Put for content that is too large for memory. It has at most about so many bytes; 0 means that this is not known.
	Upload(ctx context.Context, name string, content io.Reader, most int64) error
	// Get opens an object. The error matches [io/fs.ErrNotExist] only if the store works, and lacks the object.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List yields the objects under a folder, also those in its subfolders, whose names sort after a given one. They come in byte order
	// of their names. folder is "" or ends with a slash.
	List(ctx context.Context, folder, after string) iter.Seq2[Object, error]
	// Delete removes objects. A missing one is no error.
	Delete(ctx context.Context, names []string) error
	// DeleteUnfinished removes what killed uploads have left behind, once it is a day old.
	DeleteUnfinished(ctx context.Context) error
	// String returns the location: an absolute path, or a URL without secrets.
	String() string
	// Close ends idle connections.
	Close() error
}

// Object is an entry of a listing.
type Object struct {
	Name string
	Size int64 // bytes
}
