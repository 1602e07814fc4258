package objectstore

import (
	"bytes"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/integration/testkit/fakes3"
)

func withPatience(s Store) Store {
	s.(*s3Store).retry.Patience = 30 * time.Second
	return s
}

// failingAtFirst answers each request only after it has failed for 20 s.
func failingAtFirst(fault http.HandlerFunc, store http.Handler) http.HandlerFunc {
	var first sync.Map
	return func(w http.ResponseWriter, r *http.Request) {
		since, _ := first.LoadOrStore(r.Method+r.URL.String(), time.Now())
		if time.Since(since.(time.Time)) > 20*time.Second {
			store.ServeHTTP(w, r)
			return
		}
		io.Copy(io.Discard, r.Body)
		fault(w, r)
	}
}

func TestEachRequestOutlastsAShortFailure(t *testing.T) {
	for _, fault := range []http.HandlerFunc{
		answering(http.StatusServiceUnavailable, "<Error><Code>SlowDown</Code></Error>"),
		answering(http.StatusBadGateway, "<html>"),
		func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		server := fakes3.New(t)
		bubble.Test(t, func(t *testing.T) {
			s := withPatience(servedBy(t, failingAtFirst(fault, server)))
			s.(*s3Store).bucket = fakes3.Bucket
			must(t, s.Put(t.Context(), "a", noise(9)))
			must(t, s.Upload(t.Context(), "b", bytes.NewReader(noise(minPartBytes+1)), 1))
			wantContent(t, s, "a", noise(9))
			listed, err := list(t.Context(), s, "", "")
			if err != nil || len(listed) != 2 {
				t.Errorf("got %v and %v, want two objects", listed, err)
			}
		})
	}
}

func TestADownloadOutlastsBodiesThatBreak(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		breaking := func(w http.ResponseWriter, r *http.Request) { serveObject(&faultyWriter{w, 0, func() {}}, r) }
		wantContent(t, withPatience(servedBy(t, failingAtFirst(breaking, http.HandlerFunc(serveObject)))), "a", noise(objectBytes))
	})
}

func TestPatienceEndsAndIsNotForRefusals(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		down := withPatience(servedBy(t, answering(http.StatusBadGateway, "")))
		wantFailure(t, down.Put(t.Context(), "a", nil), "502")
		denying := withPatience(servedBy(t, answering(http.StatusForbidden, "")))
		denying.(*s3Store).retry.Notify = func(err error) { t.Errorf("a refusal is repeated: %v", err) }
		wantFailure(t, denying.Put(t.Context(), "a", nil), "access denied")
		wantFailure(t, denying.DeleteUnfinished(t.Context()), "s3:ListBucketMultipartUploads")
	})
}
