package objectstore

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7"
)

// longWord matches text that could be a key, a token or a signature. Some stores repeat parts of the request in their messages.
var longWord = regexp.MustCompile(`\S{20,}`)

func errorCode(err error) string { return minio.ToErrorResponse(err).Code }

// explain adds the action and the object to an error of the library, and shortens its cause. It returns nil for nil.
func (s *s3Store) explain(action, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s s3://%s/%s%s: %w", action, s.bucket, s.prefix, name, cause(err))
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
