package objectstore

// Small content is one request. Larger content is a multipart upload, with one part in memory at a time, for all uploads of a store.
// S3 allows 10,000 parts of 5 MiB to 5 GiB, and a smaller last one: https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html
//
// All parts but the last have the same size, as Cloudflare's R2 demands. Each request has Content-MD5, so the store refuses a damaged
// body. All stores know that header, and a bucket with Object Lock takes no upload without a checksum.

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

const (
	minPartBytes = 5 << 20
	maxPartBytes = 5 << 30
	maxParts     = 10_000
	// plannedParts hold content of the announced size. The others are for an estimate that was too low.
	plannedParts = 9000
	// unplannedPartBytes is for content of an unknown size. 625 GiB fit.
	unplannedPartBytes = 64 << 20
	// firstReadBytes are read before the memory for a whole part is allocated.
	firstReadBytes = 64 << 10
	// abortTimeout bounds the cleanup after a failure. DeleteUnfinished removes what remains.
	abortTimeout = 3 * time.Second
)

// partBytes returns the size of the parts for content of at most so many bytes. 0 means that this is not known.
func partBytes(most int64) int {
	if most == 0 {
		return unplannedPartBytes
	}
	return int(min(max(minPartBytes, most/plannedParts+1), maxPartBytes))
}

// contentMD5 returns the value of that header.
func contentMD5(content []byte) string {
	sum := md5.Sum(content)
	return base64.StdEncoding.EncodeToString(sum[:])
}

func (s *s3Store) Put(ctx context.Context, name string, content []byte) error {
	if err := checkNames(name); err != nil {
		return err
	}
	return s.do(ctx, "writing", name, func() error { return s.put(ctx, name, content, minio.PutObjectOptions{}) })
}

func (s *s3Store) Create(ctx context.Context, name string, content []byte) error {
	if err := checkNames(name); err != nil {
		return err
	}
	var ifAbsent minio.PutObjectOptions
	ifAbsent.SetMatchETagExcept("*")
	return s.do(ctx, "creating", name, func() error {
		err := s.put(ctx, name, content, ifAbsent)
		if refusesConditions(err) {
			return s.put(ctx, name, content, minio.PutObjectOptions{})
		}
		return err
	})
}

// refusesConditions reports whether an error can mean that the store does not know If-None-Match.
func refusesConditions(err error) bool {
	status := minio.ToErrorResponse(err).StatusCode
	return status == http.StatusNotImplemented || status == http.StatusBadRequest && !isTransient(err)
}

func (s *s3Store) put(ctx context.Context, name string, content []byte, options minio.PutObjectOptions) error {
	options.DisableContentSha256 = true
	_, err := s.client.PutObject(ctx, s.bucket, s.prefix+name, bytes.NewReader(content), int64(len(content)), contentMD5(content), "", options)
	return err
}

func (s *s3Store) Upload(ctx context.Context, name string, content io.Reader, most int64) (err error) {
	if err := checkNames(name); err != nil {
		return err
	}
	parts := &partReader{content: content, size: partBytes(most), memory: s.partMemory}
	defer func() { parts.close(err) }()
	if err := parts.next(ctx); err != nil {
		return err
	}
	if parts.ended {
		return s.Put(ctx, name, parts.part)
	}
	var id string
	err = s.do(ctx, "writing", name, func() (err error) {
		id, err = s.client.NewMultipartUpload(ctx, s.bucket, s.prefix+name, minio.PutObjectOptions{})
		return err
	})
	if err != nil {
		return err
	}
	err = s.sendParts(ctx, name, id, parts)
	if err != nil {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = s.client.AbortMultipartUpload(cleanup, s.bucket, s.prefix+name, id) // The first error is the cause.
	}
	return err
}

// sendParts sends the present part and all later ones, and completes the upload.
func (s *s3Store) sendParts(ctx context.Context, name, id string, parts *partReader) error {
	key := s.prefix + name
	var sent []minio.CompletePart
	for len(parts.part) > 0 {
		if parts.number > maxParts {
			return s.explain("writing", name, fmt.Errorf("it needs more than %d parts of %d MiB; use a file", maxParts, parts.size>>20))
		}
		options := minio.PutObjectPartOptions{DisableContentSha256: true, Md5Base64: contentMD5(parts.part)}
		var stored minio.ObjectPart
		err := s.do(ctx, "writing", name, func() (err error) {
			stored, err = s.client.PutObjectPart(ctx, s.bucket, key, id, parts.number, bytes.NewReader(parts.part), int64(len(parts.part)), options)
			return err
		})
		if err != nil {
			return err
		}
		sent = append(sent, minio.CompletePart{PartNumber: parts.number, ETag: stored.ETag})
		if err := parts.next(ctx); err != nil {
			return err
		}
	}
	return s.do(ctx, "writing", name, func() error {
		_, err := s.client.CompleteMultipartUpload(ctx, s.bucket, key, id, sent, minio.PutObjectOptions{})
		return err
	})
}

// partReader cuts content into parts.
type partReader struct {
	content io.Reader
	size    int         // of a full part
	memory  chan []byte // see s3Store.partMemory

	holds  bool   // the memory
	part   []byte // valid until next; empty after the last part
	number int    // of part, from 1
	ended  bool   // content has no more bytes
}

// next reads a part. [io.ReadFull] is of no use here: it reports a short part and truncated content with the same error.
func (r *partReader) next(ctx context.Context) error {
	r.release() // another upload may send a part in between
	select {
	case r.part = <-r.memory:
		r.holds = true
	case <-ctx.Done():
		return ctx.Err()
	}
	r.number++
	for !r.ended && len(r.part) < r.size {
		if err := ctx.Err(); err != nil {
			return err
		}
		switch cap(r.part) {
		case 0:
			r.part = make([]byte, 0, firstReadBytes)
		case len(r.part):
			r.part = append(make([]byte, 0, r.size), r.part...)
		}
		n, err := r.content.Read(r.part[len(r.part):min(cap(r.part), r.size)])
		r.part = r.part[:len(r.part)+n]
		r.ended = err == io.EOF
		if err != nil && !r.ended {
			return err
		}
	}
	return nil
}

func (r *partReader) release() {
	if r.holds {
		r.memory <- reuse.Empty(r.part)
	}
	r.holds = false
	r.part = nil
}

// close ends an upload. The store keeps no large memory, and none that a failed request may still read.
func (r *partReader) close(failure error) {
	if failure != nil || cap(r.part) > minPartBytes {
		r.part = nil
	}
	r.release()
}

func (s *s3Store) DeleteUnfinished(ctx context.Context) error {
	err := s.abortUploads(ctx, time.Now().Add(-unfinishedAge))
	if errorCode(err) == minio.AccessDenied {
		err = errors.New("access denied: allow s3:ListBucketMultipartUploads and s3:AbortMultipartUpload")
	}
	return s.explain("deleting unfinished uploads in", "", err)
}

// abortUploads aborts the multipart uploads that began before a time. It keeps those for which the store reports no time.
func (s *s3Store) abortUploads(ctx context.Context, before time.Time) error {
	var keyMarker, idMarker string
	for {
		page, err := s.client.ListMultipartUploads(ctx, s.bucket, s.prefix, keyMarker, idMarker, "", 1000)
		if err != nil {
			return ignoreMissingUpload(err)
		}
		for _, upload := range page.Uploads {
			if upload.Initiated.IsZero() || upload.Initiated.After(before) {
				continue
			}
			err := ignoreMissingUpload(s.client.AbortMultipartUpload(ctx, s.bucket, upload.Key, upload.UploadID))
			if err != nil {
				return err
			}
		}
		hasAdvanced := page.NextKeyMarker != keyMarker || page.NextUploadIDMarker != idMarker
		if !page.IsTruncated || !hasAdvanced {
			return nil
		}
		keyMarker = page.NextKeyMarker
		idMarker = page.NextUploadIDMarker
	}
}

func ignoreMissingUpload(err error) error {
	if errorCode(err) == minio.NoSuchUpload {
		return nil
	}
	return err
}
