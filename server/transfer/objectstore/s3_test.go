package objectstore

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/ringraft/ringraft/integration/testkit/fakes3"
)

func TestRefusalsNameTheirCause(t *testing.T) {
	t.Parallel()
	server := fakes3.New(t)
	for cause, s := range map[string]Store{
		"bucket does not exist": mustOpen(t, strings.Replace(server.URL("a"), fakes3.Bucket, "other", 1), withKeys("AWS_REGION=r")),
		"access key is unknown": mustOpen(t, server.URL("a"), withKeys("AWS_ACCESS_KEY_ID=other")),
	} {
		for _, err := range tryAll(t.Context(), s, "a") {
			wantFailure(t, err, cause)
		}
	}
}

func TestStoreWorksAgainAfterAnOutage(t *testing.T) {
	t.Parallel()
	server := fakes3.New(t)
	s := mustOpen(t, server.URL("a"), withKeys("AWS_REGION=r"))
	server.Set(fakes3.Down)
	wantFailure(t, s.Put(t.Context(), "a", noise(9)), "is down")
	server.Set(fakes3.Full)
	wantFailure(t, s.Upload(t.Context(), "a", bytes.NewReader(noise(minPartBytes+1)), 1), "is full")
	wantUnfinished(t, s, 0)
	server.Set(fakes3.Hanging)
	s.(*s3Store).transport.timeout = time.Millisecond
	wantFailure(t, s.Put(t.Context(), "a", noise(9)), "no answer")
	s.(*s3Store).transport.timeout = stallTimeout
	server.Set(fakes3.Up)
	conformPut(t, s)
}

func TestSmallUploadsAndBatchesOfDeletesAreOneRequest(t *testing.T) {
	t.Parallel()
	server := fakes3.New(t)
	s := mustOpen(t, server.URL("a"), withKeys("AWS_REGION=r"))
	must(t, s.Upload(t.Context(), "a", bytes.NewReader(noise(1<<20)), 0))
	must(t, s.Delete(t.Context(), []string{"a", "b", "c"}))
	if got := server.Requests(); got != 2 {
		t.Errorf("%d requests, want 2", got)
	}
}

// TestUploadsShareTheMemoryOfOnePart, also with parts of different sizes, and after one has failed.
func TestUploadsShareTheMemoryOfOnePart(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, fakes3.New(t).URL("a"), withKeys("AWS_REGION=r"))
	broken := io.MultiReader(bytes.NewReader(noise(minPartBytes+1)), iotest.ErrReader(errors.New("the source is broken")))
	wantFailure(t, s.Upload(t.Context(), "broken", broken, 1), "the source is broken")

	var reading atomic.Int32
	var uploads sync.WaitGroup
	for i, most := range []int64{1, 1, plannedParts * (minPartBytes + 1<<20)} {
		uploads.Go(func() {
			name, content := fmt.Sprint(i), noise(2*minPartBytes + 100)[i:]
			source := &exclusiveReader{t, bytes.NewReader(content), &reading}
			if err := s.Upload(t.Context(), name, source, most); err != nil {
				t.Error(err)
				return
			}
			object, err := s.Get(t.Context(), name)
			if err != nil {
				t.Error(err)
				return
			}
			defer object.Close()
			stored, err := io.ReadAll(object)
			if !bytes.Equal(stored, content) {
				t.Errorf("object %s differs: it has %d of %d bytes, with %v", name, len(stored), len(content), err)
			}
		})
	}
	uploads.Wait()
	kept := cap(<-s.(*s3Store).partMemory)
	if kept > minPartBytes {
		t.Errorf("the store keeps %d bytes", kept)
	}
}

// exclusiveReader fails a test if another one is read at the same time.
type exclusiveReader struct {
	t       *testing.T
	source  io.Reader
	reading *atomic.Int32
}

func (r *exclusiveReader) Read(b []byte) (int, error) {
	readers := r.reading.Add(1)
	defer r.reading.Add(-1)
	if readers > 1 {
		r.t.Error("two parts are in memory")
	}
	runtime.Gosched()
	return r.source.Read(b[:min(len(b), 64<<10)])
}

func TestOldUploadsAreAbortedOnlyUnderThePrefix(t *testing.T) {
	t.Parallel()
	server := fakes3.New(t)
	s := mustOpen(t, server.URL("a"), withKeys()).(*s3Store)
	for _, key := range []string{"a/1", "a/b/2", "ab/1"} {
		_, err := s.client.NewMultipartUpload(t.Context(), s.bucket, key, minio.PutObjectOptions{})
		must(t, err)
	}
	must(t, s.abortUploads(t.Context(), time.Now().Add(time.Hour)))
	wantUnfinished(t, s, 0)
	wantUnfinished(t, mustOpen(t, server.URL("ab"), withKeys()), 1)
}

func TestContentFitsIntoTenThousandParts(t *testing.T) {
	t.Parallel()
	for most, want := range map[int64]int{0: 625 << 30, 1: 48 << 30, 400 << 30: 440 << 30, 5 << 40: 5 << 40} {
		size := partBytes(most)
		if size < minPartBytes || size > maxPartBytes || size*maxParts < want {
			t.Errorf("with an estimate of %d, parts have %d bytes; want room for %d", most, size, want)
		}
	}
}

// TestUploadsHaveChecksumsAndEqualParts puts a proxy before the store, which can change a bit of each body.
func TestUploadsHaveChecksumsAndEqualParts(t *testing.T) {
	t.Parallel()
	store, sizes := fakes3.New(t), make(chan int, 100)
	var damages atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Method == http.MethodPut && damages.Load() {
			body[0] ^= 1
		} else if r.Method == http.MethodPut {
			sizes <- len(body)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		store.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	s := mustOpen(t, fmt.Sprintf("s3://%s?region=r&endpoint=%s", fakes3.Bucket, proxy.URL), withKeys())
	content := noise(2*minPartBytes + 7)
	must(t, s.Upload(t.Context(), "whole", bytes.NewReader(content), 1))
	if got, want := []int{<-sizes, <-sizes, <-sizes}, []int{minPartBytes, minPartBytes, 7}; !slices.Equal(got, want) {
		t.Errorf("the parts have %v bytes, want %v", got, want)
	}
	damages.Store(true)
	wantFailure(t, s.Put(t.Context(), "small", noise(9)), "BadDigest")
	wantFailure(t, s.Upload(t.Context(), "large", bytes.NewReader(content), 1), "BadDigest")
	wantNames(t, s, "", "", "whole")
}

// TestDualStackCanBeTurnedOff only signs a URL, so it connects to no host.
func TestDualStackCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	const dual, plain = "bucket.s3.dualstack.eu-west-1.amazonaws.com", "bucket.s3.eu-west-1.amazonaws.com"
	for _, c := range []struct{ parameter, variable, want string }{
		{"", "", dual},
		{"&dualstack=false", "", plain},
		{"", "false", plain},
		{"&dualstack=true", "false", dual},
	} {
		first := mustOpen(t, "s3://bucket?region=eu-west-1"+c.parameter, withKeys("AWS_ENDPOINT_URL=", "AWS_USE_DUALSTACK_ENDPOINT="+c.variable))
		other := map[string]string{dual: c.variable}[c.want]                                                            // the URL alone must turn it off, and keep it on
		s := mustOpen(t, first.String(), withKeys("AWS_ENDPOINT_URL=", "AWS_USE_DUALSTACK_ENDPOINT="+other)).(*s3Store) // as another node does
		s.transport.base.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported }
		signed, err := s.client.PresignedGetObject(t.Context(), s.bucket, "a", time.Minute, nil)
		must(t, err)
		if signed.Host != c.want {
			t.Errorf("%+v: the host is %s", c, signed.Host)
		}
	}
}

func TestPrivateIssuersNeedABundle(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(fakes3.New(t))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	location := fmt.Sprintf("s3://%s?endpoint=%s", fakes3.Bucket, server.URL)
	wantFailure(t, mustOpen(t, location, withKeys()).Put(t.Context(), "a", nil), "set AWS_CA_BUNDLE")
	bundle := filepath.Join(t.TempDir(), "ca.crt")
	must(t, os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	conformPut(t, mustOpen(t, location, withKeys("AWS_CA_BUNDLE="+bundle)))
}

// BenchmarkPut includes a server that discards the content.
func BenchmarkPut(b *testing.B) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }))
	defer server.Close()
	s := mustOpen(b, "s3://bucket?region=r&endpoint="+server.URL, withKeys())
	content := noise(16 << 20)
	b.SetBytes(int64(len(content)))
	b.ReportAllocs()
	for b.Loop() {
		must(b, s.Put(b.Context(), "a", content))
	}
}
