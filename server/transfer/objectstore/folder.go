package objectstore

import (
	"context"
	"io"
	"iter"
	"strings"
)

// Within returns the store under a folder of another one. folder ends with a slash. Close only the other one.
func Within(parent Store, folder string) Store { return subfolder{parent, folder} }

type subfolder struct {
	Store
	folder string
}

func (s subfolder) Put(ctx context.Context, name string, content []byte) error {
	return s.Store.Put(ctx, s.folder+name, content)
}

func (s subfolder) Create(ctx context.Context, name string, content []byte) error {
	return s.Store.Create(ctx, s.folder+name, content)
}

func (s subfolder) Upload(ctx context.Context, name string, content io.Reader, most int64) error {
	return s.Store.Upload(ctx, s.folder+name, content, most)
}

func (s subfolder) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return s.Store.Get(ctx, s.folder+name)
}

func (s subfolder) List(ctx context.Context, folder, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for object, err := range s.Store.List(ctx, s.folder+folder, s.folder+after) {
			object.Name = strings.TrimPrefix(object.Name, s.folder)
			if !yield(object, err) {
				return
			}
		}
	}
}

func (s subfolder) Delete(ctx context.Context, names []string) error {
	whole := make([]string, len(names))
	for i, name := range names {
		whole[i] = s.folder + name
	}
	return s.Store.Delete(ctx, whole)
}

// String returns a location that [Open] takes.
func (s subfolder) String() string {
	parent, suffix := s.Store.String(), "/"+strings.TrimSuffix(s.folder, "/")
	path, parameters, found := strings.Cut(parent, "?")
	if found && IsURL(parent) {
		return path + suffix + "?" + parameters
	}
	return parent + suffix
}
