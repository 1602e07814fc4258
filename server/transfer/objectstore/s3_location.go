package objectstore

import (
	"cmp"
	"errors"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

var regionPattern = regexp.MustCompile(`^[\w.-]*$`)

// s3Location is an S3 URL, completed from the environment.
type s3Location struct {
	bucket   string
	prefix   string   // "", or ends with a slash
	endpoint *url.URL // nil: AWS
	region   string   // "": the store is asked
	iam      bool     // the cloud may be asked for a role's credentials
	ipv4Only bool     // the host names of AWS are not those for dual-stack
	// dualStack says that the URL asks for those names, whatever the environment says.
	dualStack bool
}

func parseS3Location(u *url.URL, o Options) (s3Location, error) {
	query, err := parseParameters(u.RawQuery)
	if err != nil {
		return s3Location{}, err
	}
	l := s3Location{
		bucket: u.Host,
		prefix: strings.Trim(u.Path, "/"),
		region: cmp.Or(query.Get("region"), o.env("AWS_REGION"), o.env("AWS_DEFAULT_REGION")),
		iam:    query.Has("credentials"),
	}
	l.ipv4Only = strings.EqualFold(cmp.Or(query.Get("dualstack"), o.env("AWS_USE_DUALSTACK_ENDPOINT")), "false")
	l.dualStack = query.Get("dualstack") == "true"
	if l.prefix != "" {
		l.prefix += "/"
	}
	l.endpoint, err = parseEndpoint(cmp.Or(query.Get("endpoint"), o.env("AWS_ENDPOINT_URL_S3"), o.env("AWS_ENDPOINT_URL")))
	return l, cmp.Or(err, l.check())
}

func (l s3Location) check() error {
	switch {
	case l.bucket == "":
		return errors.New("the URL names no bucket: write s3://bucket/prefix")
	case strings.Contains(l.bucket, ":") || s3utils.CheckValidBucketName(l.bucket) != nil:
		return errors.New("the bucket's name must have 3 to 63 letters, digits, dots or hyphens: name a server with ?endpoint=https://host")
	case s3utils.IsS3ExpressBucket(l.bucket):
		return errors.New("a directory bucket does not list objects in order: use a general purpose bucket")
	case checkFolder(l.prefix) != nil:
		return errors.New(`the URL's prefix must be UTF-8, without "//" or the folders "." and ".."`)
	case !regionPattern.MatchString(l.region):
		return errors.New("the region is malformed: write it like eu-west-1")
	}
	return nil
}

func parseParameters(raw string) (url.Values, error) {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return nil, errors.New("the URL's parameters are malformed: write ?endpoint=https://host&region=name")
	}
	for key, values := range query {
		switch {
		case key != "endpoint" && key != "region" && key != "credentials" && key != "dualstack":
			return nil, errors.New("the URL has an unknown parameter: use endpoint, region, dualstack=false or credentials=iam, and put keys into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
		case len(values) > 1 || values[0] == "":
			return nil, errors.New("the URL's parameter " + key + " needs exactly one value")
		case key == "dualstack" && values[0] != "true" && values[0] != "false":
			return nil, errors.New("the URL's parameter dualstack must be true or false")
		case key == "credentials" && values[0] != "iam":
			return nil, errors.New("the URL's parameter credentials must be iam: put keys into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
		}
	}
	return query, nil
}

// parseEndpoint returns nil for "". An endpoint without a scheme uses TLS.
func parseEndpoint(text string) (*url.URL, error) {
	switch {
	case text == "":
		return nil, nil
	case strings.Contains(text, "@"):
		return nil, errSecretInURL
	case !IsURL(text):
		text = "https://" + text
	}
	u, err := url.Parse(strings.TrimSuffix(text, "/"))
	if err != nil || !isHTTPOrigin(u) {
		return nil, errors.New("the endpoint is malformed: write https://host or http://host:port, without a path")
	}
	return u, nil
}

func isHTTPOrigin(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Hostname() != "" && *u == url.URL{Scheme: u.Scheme, Host: u.Host}
}

// String includes an endpoint and a region from the environment, so that the URL means the same store in another process.
func (l s3Location) String() string {
	var parameters []string
	if l.endpoint != nil {
		parameters = append(parameters, "endpoint="+l.endpoint.String())
	}
	if l.region != "" {
		parameters = append(parameters, "region="+l.region)
	}
	if l.iam {
		parameters = append(parameters, "credentials=iam")
	}
	if l.ipv4Only {
		parameters = append(parameters, "dualstack=false")
	}
	if l.dualStack {
		parameters = append(parameters, "dualstack=true")
	}
	u := url.URL{Scheme: "s3", Host: l.bucket, Path: strings.TrimSuffix(l.prefix, "/"), RawQuery: strings.Join(parameters, "&")}
	return strings.ReplaceAll(u.String(), "@", "%40")
}
