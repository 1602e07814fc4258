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
		explain: func(err error) error { return s.explain("reading", name, err) },
	}
	body, object, _, err := d.request(minio.GetObjectOptions{})
	if err != nil {
		return nil, d.explain(err)
	}
	d.body = body
	d.etag = object.ETag
	return d, nil
}

// download reads one object. A store closes the connection of a reader that pauses, so a download resumes where it broke.
type download struct {
	request func(minio.GetObjectOptions) (io.ReadCloser, minio.ObjectInfo, http.Header, error)
	explain func(error) error
	etag    string

	body   io.ReadCloser
	offset int64
	breaks int   // since the last progress
	err    error // ends the download
}

func (d *download) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && d.err == nil {
		n, err = d.body.Read(p)
		d.offset += int64(n)
		if n > 0 {
			d.breaks = 0
		}
		switch {
		case err == io.EOF:
			d.err = err
		case err != nil:
			d.err = d.explain(d.resume(err))
		}
	}
	return n, d.err
}

// resume replaces a body that has failed with the rest of the object.
func (d *download) resume(failure error) error {
	d.body.Close()
	d.breaks++
	if d.breaks >= attempts {
		// The cause is not wrapped: readers take io.ErrUnexpectedEOF for a damaged object.
		return fmt.Errorf("the download broke after %d bytes: %v", d.offset, failure)
	}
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
