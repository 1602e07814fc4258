package objectstore

// This file turns locations into stores. Its errors never repeat a URL, because a wrong one may contain a secret.

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
	"time"
)

// unfinishedAge is the age at which an unfinished upload counts as killed.
const unfinishedAge = 24 * time.Hour

var (
	schemePattern = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9+.-]*://`)

	errSecretInURL = errors.New("a URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and write an @ in a name as %40")
)

// Options configure a store. The zero value works.
type Options struct {
	// LookupEnv reads the AWS variables and HOME. nil means [os.LookupEnv].
	LookupEnv func(string) (string, bool)
	// MinFree is how many bytes a node needs free on a directory's disk. The store leaves a margin above that: 1 GiB, or a tenth of a
	// smaller file system.
	MinFree int64
	// Retry is for commands. A node reports each failure, and repeats the upload itself.
	Retry Retry
}

// env returns a variable, or "" if it is not set.
func (o Options) env(name string) string {
	if o.LookupEnv == nil {
		return os.Getenv(name)
	}
	value, _ := o.LookupEnv(name)
	return value
}

// IsURL reports whether a location begins with a scheme, known or not. Anything else is a path.
func IsURL(location string) bool { return schemePattern.MatchString(location) }

// Open returns the store at a path, at file:///path, or at s3://bucket/prefix. An S3 URL may have the parameters endpoint, region,
// dualstack and credentials=iam. Open does not touch the store. It reads only the files with credentials and certificates.
func Open(location string, o Options) (Store, error) {
	u, err := parseLocation(location)
	if err != nil {
		return nil, err
	}
	return open(u, o)
}

// OpenObject is Open for the location of one object. It returns the store of the object's folder, and the object's name there.
func OpenObject(location string, o Options) (store Store, name string, err error) {
	u, err := parseLocation(location)
	if err != nil {
		return nil, "", err
	}
	u.Path, name = path.Split(u.Path)
	if !isName(name) {
		return nil, "", errors.New("the URL names no object: write it like s3://bucket/folder/monday.ringraft")
	}
	store, err = open(u, o)
	return store, name, err
}

func open(u *url.URL, o Options) (Store, error) {
	if u.Scheme == "s3" {
		return openBucket(u, o)
	}
	return openDirectory(u.Path, o.MinFree)
}

// parseLocation returns a URL with the scheme s3 or file.
func parseLocation(location string) (*url.URL, error) {
	switch {
	case location == "":
		return nil, errors.New("the location is empty: name a directory, or s3://bucket/prefix")
	case !IsURL(location) && strings.HasPrefix(location, "s3:"):
		return nil, errors.New("an S3 URL has two slashes: write s3://bucket/prefix")
	case !IsURL(location):
		return &url.URL{Scheme: "file", Path: location}, nil
	case strings.Contains(location, "@"): // A secret with a slash would be parsed as a path.
		return nil, errSecretInURL
	}
	u, err := url.Parse(location)
	switch {
	case err != nil || u.Fragment != "":
		return nil, errors.New("the URL is malformed: write s3://bucket/prefix, with %25 for % and %23 for #")
	case u.Scheme == "s3":
		return u, nil
	case u.Scheme != "file":
		return nil, fmt.Errorf("%s:// is not supported: use a directory or s3://bucket/prefix, with ?endpoint=https://host for a store outside AWS", u.Scheme)
	case u.Host != "" || u.Path == "" || u.RawQuery != "":
		return nil, errors.New("a file URL has an absolute path and no parameters: write file:///path")
	}
	return u, nil
}

// isName reports whether a name stays inside its store, and means the same in all kinds of stores.
func isName(name string) bool {
	return fs.ValidPath(name) && name != "." && !isTemporary(name)
}

func checkNames(names ...string) error {
	for _, name := range names {
		if !isName(name) {
			return fmt.Errorf("%q is not a valid name for an object", name)
		}
	}
	return nil
}

func checkFolder(folder string) error {
	name, hasSlash := strings.CutSuffix(folder, "/")
	if folder == "" || hasSlash && isName(name) {
		return nil
	}
	return fmt.Errorf("%q is not a valid name for a folder", folder)
}
