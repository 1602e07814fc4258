package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

func (s *s3Store) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkNames(name); err != nil {
		return nil, err
	}
	d := &download{
		request: func(options minio.GetObjectOptions) (io.ReadCloser, minio.ObjectInfo, http.Header, error) {
			return s.client.GetObject(ctx, s.bucket, s.prefix+name, options)
		},
		do: func(request func() error) error { return s.do(ctx, "reading", name, request) },
	}
	err := d.do(func() error {
		body, object, _, err := d.request(minio.GetObjectOptions{})
		d.body = body
		d.etag = object.ETag
		return err
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}

// download reads one object. A store closes the connection of a reader that pauses, so a download resumes where it broke.
type download struct {
	request func(minio.GetObjectOptions) (io.ReadCloser, minio.ObjectInfo, http.Header, error)
	do      func(request func() error) error // see s3Store.do
	etag    string

	body   io.ReadCloser
	offset int64
	broken bool  // body has failed, and is closed
	err    error // ends the download
}

func (d *download) Read(p []byte) (n int, _ error) {
	if d.err != nil || len(p) == 0 {
		return 0, d.err
	}
	var ended bool
	d.err = d.do(func() (err error) {
		n, ended, err = d.readOrResume(p)
		return err
	})
	if ended {
		d.err = io.EOF
	}
	return n, d.err
}

// readOrResume fails only without any progress.
func (d *download) readOrResume(p []byte) (n int, ended bool, err error) {
	for range attempts {
		if d.broken {
			if err := d.resume(); err != nil {
				return 0, false, err
			}
		}
		n, err = d.body.Read(p)
		d.offset += int64(n)
		d.broken = err != nil && err != io.EOF
		if d.broken {
			d.body.Close()
		}
		if n > 0 || !d.broken {
			return n, err == io.EOF, nil
		}
	}
	// The cause is not wrapped: readers take io.ErrUnexpectedEOF for a damaged object.
	return 0, false, transientError{fmt.Errorf("the download broke after %d bytes: %v", d.offset, err)}
}

// resume replaces a body that has failed with the rest of the object.
func (d *download) resume() error {
	var options minio.GetObjectOptions
	options.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
	body, object, header, err := d.request(options)
	if err != nil {
		return err
	}
	d.body = body
	switch {
	case object.ETag != d.etag:
		return errors.New("the object was replaced during the download: try again")
	case d.offset > 0 && !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", d.offset)):
		return errors.New("the download broke, and the store cannot resume it: try again")
	}
	return nil
}

func (d *download) Close() error {
	d.err = fs.ErrClosed
	return d.body.Close()
}
