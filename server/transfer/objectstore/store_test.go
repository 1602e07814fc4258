package objectstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"go.uber.org/goleak"
	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/integration/testkit/fakes3"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestDirectoryConforms(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	conform(t, func(prefix string) string { return filepath.Join(root, prefix) }, Options{})
}

func TestS3Conforms(t *testing.T) {
	t.Parallel()
	server := fakes3.New(t)
	conform(t, server.URL, Options{LookupEnv: server.LookupEnv})
}

// conform checks the contract of Store. Each case has a prefix of its own, beside a neighbour that it must not see.
func conform(t *testing.T, location func(prefix string) string, o Options) {
	for name, test := range map[string]func(*testing.T, Store){
		"empty":     conformEmpty,
		"create":    conformCreate,
		"put":       conformPut,
		"list":      conformList,
		"pages":     conformPages,
		"upload":    conformUpload,
		"failure":   conformFailedUpload,
		"cancelled": conformCancelled,
		"names":     conformBadNames,
	} {
		t.Run(name, func(t *testing.T) {
			must(t, mustOpen(t, location(name+"2"), o).Put(t.Context(), "neighbour", []byte("x")))
			test(t, mustOpen(t, location(name), o))
		})
	}
}

func conformEmpty(t *testing.T, s Store) {
	wantNames(t, s, "", "")
	_, err := s.Get(t.Context(), "a/b")
	wantIs(t, err, fs.ErrNotExist)
	must(t, s.Delete(t.Context(), []string{"a/b"}))
	must(t, s.Delete(t.Context(), nil))
	must(t, s.DeleteUnfinished(t.Context()))
}

func conformCreate(t *testing.T, s Store) {
	must(t, s.Create(t.Context(), "a/b", noise(9)))
	if err := s.Create(t.Context(), "a/b", noise(5)); !errors.Is(err, fs.ErrExist) {
		t.Errorf("the second Create: got %v, want %v", err, fs.ErrExist)
	}
	wantContent(t, s, "a/b", noise(9))
}

func conformPut(t *testing.T, s Store) {
	const name = "a/ü +%&?=.x"
	for _, size := range []int{100, 0, 7} {
		must(t, s.Put(t.Context(), name, noise(size)))
		wantContent(t, s, name, noise(size))
	}
	wantNames(t, s, "", "", name)
	must(t, s.Delete(t.Context(), []string{"missing", name}))
	wantNames(t, s, "", "")
}

func conformList(t *testing.T, s Store) {
	names := []string{"a/1", "a/2/x", "a/2/y", "a/3", "ab", "b/1"}
	for _, name := range names {
		must(t, s.Put(t.Context(), name, []byte(name)))
	}
	for i, after := range names {
		wantNames(t, s, "", after, names[i+1:]...)
	}
	wantNames(t, s, "a/", "", names[:4]...)
	wantNames(t, s, "a/", "a/2/xx", "a/2/y", "a/3")
	wantNames(t, s, "a/", "b")
	wantNames(t, s, "b/", "a/3", "b/1")
	for got, err := range s.List(t.Context(), "", "") {
		if want := (Object{Name: "a/1", Size: 3}); got != want || err != nil {
			t.Errorf("first object = %v, %v, want %v", got, err, want)
		}
		break
	}
}

func conformPages(t *testing.T, s Store) {
	var writers errgroup.Group
	writers.SetLimit(16)
	names := make([]string, 1050)
	for i := range names {
		names[i] = fmt.Sprintf("log/%d/%04d", i/400, i)
		writers.Go(func() error { return s.Put(t.Context(), names[i], []byte("x")) })
	}
	must(t, writers.Wait())
	wantNames(t, s, "", "", names...)
	wantNames(t, s, "log/", names[9], names[10:]...)
	must(t, s.Delete(t.Context(), names[1:]))
	wantNames(t, s, "", "", names[0])
}

func conformUpload(t *testing.T, s Store) {
	for size, most := range map[int]int64{0: 0, 100_000: 1 << 30, minPartBytes: 10, 2*minPartBytes + 1: 0} {
		content := noise(size)
		must(t, s.Upload(t.Context(), "base", iotest.HalfReader(bytes.NewReader(content)), most))
		wantContent(t, s, "base", content)
	}
}

func conformFailedUpload(t *testing.T, s Store) {
	must(t, s.Put(t.Context(), "base", []byte("old")))
	for _, size := range []int{10, minPartBytes + 10} {
		truncated := io.MultiReader(bytes.NewReader(noise(size)), iotest.ErrReader(io.ErrUnexpectedEOF))
		wantIs(t, s.Upload(t.Context(), "base", truncated, 1), io.ErrUnexpectedEOF)
		ctx, cancel := context.WithCancel(t.Context())
		wantIs(t, s.Upload(ctx, "base", interrupted(size, cancel), 1), context.Canceled)
	}
	wantContent(t, s, "base", []byte("old"))
	wantUnfinished(t, s, 0)

	// A running upload is neither listed nor cleaned up.
	content := interrupted(minPartBytes+10, func() {
		must(t, s.DeleteUnfinished(t.Context()))
		wantUnfinished(t, s, 1)
		wantNames(t, s, "", "", "base")
	})
	must(t, s.Upload(t.Context(), "new", content, 1))
}

func conformCancelled(t *testing.T, s Store) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, err := range tryAll(ctx, s, "a") {
		wantIs(t, err, context.Canceled)
	}
}

func conformBadNames(t *testing.T, s Store) {
	for _, name := range []string{"", ".", "../a", "/a", "a//b", "a/", temporaryPrefix + "1"} {
		for _, err := range tryAll(t.Context(), s, name) {
			wantFailure(t, err, "not a valid name")
		}
	}
}

// tryAll returns the errors of all methods that take a name.
func tryAll(ctx context.Context, s Store, name string) []error {
	_, getErr := read(ctx, s, name)
	_, listErr := list(ctx, s, name+"/", "")
	return []error{getErr, listErr, s.Put(ctx, name, nil), s.Upload(ctx, name, strings.NewReader("x"), 0), s.Delete(ctx, []string{name})}
}

// interrupted returns content that calls a function after size bytes, and then has 2 MiB more.
func interrupted(size int, call func()) io.Reader {
	return io.MultiReader(bytes.NewReader(noise(size)), callingReader(call), bytes.NewReader(noise(2<<20)))
}

type callingReader func()

func (call callingReader) Read([]byte) (int, error) {
	call()
	return 0, io.EOF
}

func noise(size int) []byte {
	content := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(content)
	return content
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mustOpen(t testing.TB, location string, o Options) Store {
	t.Helper()
	s, err := Open(location, o)
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func read(ctx context.Context, s Store, name string) ([]byte, error) {
	object, err := s.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer object.Close()
	return io.ReadAll(object)
}

func list(ctx context.Context, s Store, folder, after string) (names []string, err error) {
	for object, err := range s.List(ctx, folder, after) {
		if err != nil {
			return nil, err
		}
		names = append(names, object.Name)
	}
	return names, nil
}

func wantContent(t *testing.T, s Store, name string, want []byte) {
	t.Helper()
	got, err := read(t.Context(), s, name)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s has %d bytes, %v; want the %d that were written", name, len(got), err, len(want))
	}
}

func wantNames(t *testing.T, s Store, folder, after string, want ...string) {
	t.Helper()
	got, err := list(t.Context(), s, folder, after)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("List(%q, %q) = %d names %.200s, %v; want %d names %.200s", folder, after, len(got), fmt.Sprint(got), err, len(want), fmt.Sprint(want))
	}
}

func wantUnfinished(t *testing.T, s Store, want int) {
	t.Helper()
	got := 0
	switch s := s.(type) {
	case *directory:
		files, err := filepath.Glob(s.path(temporaryPrefix + "*"))
		must(t, err)
		got = len(files)
	case *s3Store:
		page, err := s.client.ListMultipartUploads(t.Context(), s.bucket, s.prefix, "", "", "", 1000)
		must(t, err)
		got = len(page.Uploads)
	}
	if got != want {
		t.Errorf("%d unfinished uploads, want %d", got, want)
	}
}

func wantIs(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("err = %v, want %v", got, want)
	}
}

// wantFailure checks that an error names its cause, has no secret, and does not look like a missing object.
func wantFailure(t *testing.T, err error, cause string) {
	t.Helper()
	text := fmt.Sprint(err)
	if !strings.Contains(text, cause) || strings.Contains(text, fakes3.SecretKey) || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("err = %v, want %q, without a secret or fs.ErrNotExist", err, cause)
	}
}
