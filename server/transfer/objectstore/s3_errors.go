package objectstore

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

// longWord matches text that could be a key, a token or a signature. Some stores repeat parts of the request in their messages.
var longWord = regexp.MustCompile(`\S{20,}`)

// transientCodes can come with a status below 500.
var transientCodes = []string{"RequestTimeout", "InternalError", "SlowDown", "ConditionalRequestConflict"}

func errorCode(err error) string { return minio.ToErrorResponse(err).Code }

// explain adds the action and the object to an error of the library, and shortens its cause. It returns nil for nil.
func (s *s3Store) explain(action, name string, err error) error {
	if err == nil {
		return nil
	}
	explained := fmt.Errorf("%s s3://%s/%s%s: %w", action, s.bucket, s.prefix, name, cause(err))
	if isTransient(err) {
		return transientError{explained}
	}
	return explained
}

// do sends a request until it succeeds or the patience ends, and explains its error.
func (s *s3Store) do(ctx context.Context, action, name string, request func() error) error {
	return s.retry.Do(ctx, func() error { return s.explain(action, name, request()) })
}

func isTransient(err error) bool {
	if r, ok := errors.AsType[minio.ErrorResponse](err); ok {
		switch r.StatusCode {
		case http.StatusNotImplemented, http.StatusInsufficientStorage:
			return false
		case http.StatusRequestTimeout, http.StatusTooManyRequests:
			return true
		}
		return r.StatusCode >= http.StatusInternalServerError || slices.Contains(transientCodes, r.Code)
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return !lookup.IsNotFound
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		return !errors.Is(err, errNotS3) && !errors.Is(err, http.ErrSchemeMismatch) && !errors.As(request, new(*tls.CertificateVerificationError))
	}
	return errors.Is(err, errNoAnswer) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(*net.OpError)) // within a response
}

func cause(err error) error {
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return refusal(response)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return errors.New("the store's certificate has an unknown issuer: set AWS_CA_BUNDLE")
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	if errors.Is(err, fs.ErrNotExist) { // A local file is missing, such as a role's token, and not the object.
		return errors.New(err.Error())
	}
	return err
}

// refusal describes an error that the store has sent.
func refusal(r minio.ErrorResponse) error {
	switch r.Code {
	case minio.NoSuchKey:
		return fs.ErrNotExist
	case minio.PreconditionFailed:
		return fs.ErrExist
	case minio.NoSuchBucket:
		return errors.New("the bucket does not exist: create it, or correct the URL")
	case minio.AccessDenied:
		return errors.New("access denied: check the credentials and the bucket's policy")
	case "InvalidAccessKeyId":
		return errors.New("the access key is unknown: check AWS_ACCESS_KEY_ID and the endpoint")
	case "SignatureDoesNotMatch":
		return errors.New("the secret key is wrong: check AWS_SECRET_ACCESS_KEY")
	case "ExpiredToken", "InvalidToken":
		return errors.New("the session token is wrong or has expired: renew AWS_SESSION_TOKEN")
	case "PermanentRedirect", minio.AuthorizationHeaderMalformed, minio.InvalidRegion:
		if r.Region != "" {
			return fmt.Errorf("the bucket is in the region %.40q: set AWS_REGION or ?region=", r.Region)
		}
	}
	if r.XMLName.Local == "" && r.StatusCode != 0 { // The message is a page, perhaps of a proxy.
		return fmt.Errorf("the store answers %d %s", r.StatusCode, http.StatusText(r.StatusCode))
	}
	message := strings.Join(strings.Fields(r.Message), " ")
	return fmt.Errorf("the store answers %.40s: %.160s", r.Code, longWord.ReplaceAllString(message, "…"))
}
