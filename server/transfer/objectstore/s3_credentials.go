package objectstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"
)

// profileLifetime is how long keys from a file are used before the file is read again. So keys can change without a restart.
const profileLifetime = time.Minute

// exportAdvice is for profiles without keys. Only the AWS command line can resolve them.
const exportAdvice = "for SSO or role_arn, use aws configure export-credentials"

var errNoCredentials = errors.New("no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or add ?credentials=iam to use a cloud's role; " + exportAdvice)

// findCredentials prefers variables to the credentials file, and both to a role. Only a role needs the network, at the first request.
func findCredentials(o Options, iam bool) (*credentials.Credentials, error) {
	// Secrets that were made from files often end with a newline.
	id := strings.TrimSpace(o.env("AWS_ACCESS_KEY_ID"))
	secret := strings.TrimSpace(o.env("AWS_SECRET_ACCESS_KEY"))
	switch {
	case id != "" && secret != "":
		return credentials.NewStaticV4(id, secret, strings.TrimSpace(o.env("AWS_SESSION_TOKEN"))), nil
	case id != "" || secret != "":
		return nil, errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set: set both")
	}
	p := &profile{file: o.env("AWS_SHARED_CREDENTIALS_FILE"), name: o.env("AWS_PROFILE")}
	isChosen := p.file != "" || p.name != ""
	p.name = cmp.Or(p.name, "default")
	if p.file == "" && o.env("HOME") != "" {
		p.file = filepath.Join(o.env("HOME"), ".aws", "credentials")
	}
	_, err := p.Retrieve()
	switch {
	case err == nil:
		return credentials.New(p), nil
	case isChosen:
		return nil, err
	case iam:
		return credentials.NewIAM(""), nil
	}
	return nil, errNoCredentials
}

// profile provides the keys in one section of a credentials file. The library's provider is not used: it runs programs without a
// deadline, and its errors quote lines of the file.
type profile struct {
	credentials.Expiry
	file string
	name string
}

func (p *profile) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return p.Retrieve()
}

func (p *profile) Retrieve() (credentials.Value, error) {
	text, err := os.ReadFile(p.file)
	if errors.Is(err, fs.ErrNotExist) { // Callers must not take this for a missing object.
		return credentials.Value{}, fmt.Errorf("the credentials file %q is missing: check AWS_SHARED_CREDENTIALS_FILE; %s", p.file, exportAdvice)
	}
	if err != nil {
		return credentials.Value{}, fmt.Errorf("reading credentials: %w", err)
	}
	file, err := ini.LoadSources(ini.LoadOptions{SpaceBeforeInlineComment: true, InsensitiveKeys: true}, text)
	if err != nil {
		return credentials.Value{}, fmt.Errorf("the credentials file %s is malformed", p.file)
	}
	section := file.Section(p.name)
	keys := credentials.Value{
		AccessKeyID:     section.Key("aws_access_key_id").Value(),
		SecretAccessKey: section.Key("aws_secret_access_key").Value(),
		SessionToken:    section.Key("aws_session_token").Value(),
		SignerType:      credentials.SignatureV4,
	}
	if keys.AccessKeyID == "" || keys.SecretAccessKey == "" {
		return credentials.Value{}, fmt.Errorf("the profile %q in %s needs aws_access_key_id and aws_secret_access_key; %s", p.name, p.file, exportAdvice)
	}
	p.SetExpiration(time.Now().Add(profileLifetime), 0)
	return keys, nil
}
