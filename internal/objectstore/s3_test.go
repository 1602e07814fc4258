package objectstore

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/ringraft/ringraft/internal/testkit/fakes3"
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
	wantFailure(t, s.Upload(t.Context(), "a", bytes.NewReader(noise(minPartBytes+1)), 0), "is full")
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
	for most, want := range map[int64]int{0: 4 << 40, 1: 100 << 30, 40 << 30: 80 << 30, 5 << 40: 6 << 40} {
		total := 0
		for sent := range 10_000 {
			size := partBytes(sent, most)
			if size < minPartBytes || size > maxPartBytes {
				t.Fatalf("partBytes(%d, %d) = %d, which S3 refuses", sent, most, size)
			}
			total += size
		}
		if total < want {
			t.Errorf("with an estimate of %d, %d bytes fit, want %d", most, total, want)
		}
	}
	if got := partBytes(8000, 40<<30); got != minPartBytes {
		t.Errorf("40 GiB have parts of %d bytes, want %d", got, minPartBytes)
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
