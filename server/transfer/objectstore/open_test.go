package objectstore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/fakes3"
)

// The tests in this file send no requests.

const secret = fakes3.SecretKey

// environment returns options with only these variables. The last one of a name counts.
func environment(variables ...string) Options {
	values := map[string]string{}
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		values[name] = value
	}
	return Options{LookupEnv: func(name string) (string, bool) {
		value, found := values[name]
		return value, found
	}}
}

func withKeys(variables ...string) Options {
	keys := []string{"AWS_ACCESS_KEY_ID=" + fakes3.AccessKey, "AWS_SECRET_ACCESS_KEY=" + secret, "AWS_ENDPOINT_URL=http://localhost"}
	return environment(slices.Concat(keys, variables)...)
}

func TestLocationsMeanTheSameInAnotherProcess(t *testing.T) {
	t.Parallel()
	relative, err := filepath.Abs("a@b?c")
	must(t, err)
	for _, c := range []struct{ location, variables, want string }{
		{"a@b?c", "", relative},
		{"file:///a%20b/", "", "/a b"},
		{"s3://bucket", "", "s3://bucket?endpoint=http://localhost"},
		{"S3://bucket/a%40/b/", "AWS_DEFAULT_REGION=d", "s3://bucket/a%40/b?endpoint=http://localhost&region=d"},
		{"s3://bucket/a", "AWS_DEFAULT_REGION=d AWS_REGION=r AWS_ENDPOINT_URL_S3=http://[::1]:9/", "s3://bucket/a?endpoint=http://[::1]:9&region=r"},
		{"s3://bucket/a?region=u&endpoint=localhost:9", "AWS_REGION=r", "s3://bucket/a?endpoint=https://localhost:9&region=u"},
	} {
		got := mustOpen(t, c.location, withKeys(strings.Fields(c.variables)...)).String()
		again := mustOpen(t, got, withKeys()).String()
		if got != c.want || again != c.want {
			t.Errorf("%s is %s and then %s, want %s", c.location, got, again, c.want)
		}
	}
}

func TestBadLocationsAreRefusedWithoutTheirSecrets(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ location, cause string }{
		{"", "empty"},
		{"gs://bucket", "gs:// is not supported"},
		{"https://localhost/a?signature=" + secret, "https:// is not supported"},
		{"file://relative/path", "absolute"},
		{"s3:/bucket", "two slashes"},
		{"s3:///prefix", "no bucket"},
		{"s3://localhost:9/bucket", "?endpoint="},
		{"s3://bucket--usw2-az1--x-s3", "directory bucket"},
		{"s3://bucket/a/../b", "prefix"},
		{"s3://id:" + secret, "malformed"},
		{"s3://id:" + secret + "@bucket", "must not contain credentials"},
		{"s3://id:/" + secret + "@bucket", "must not contain credentials"},
		{"s3://bucket?endpoint=http://id:" + secret + "%40localhost", "must not contain credentials"},
		{"s3://bucket?endpoint=http://localhost/" + secret, "endpoint is malformed"},
		{"s3://bucket?endpoint=", "one value"},
		{"s3://bucket?region=a/b", "region"},
		{"s3://bucket?secret=" + secret, "unknown parameter"},
		{"s3://bucket?credentials=" + secret, "must be iam"},
	} {
		_, err := Open(c.location, withKeys())
		wantFailure(t, err, c.cause)
	}
}

func TestOpenObjectSplitsOffTheName(t *testing.T) {
	t.Parallel()
	for location, want := range map[string]string{
		"s3://bucket/dir/monday?endpoint=http://localhost:9/": "s3://bucket/dir?endpoint=http://localhost:9",
		"s3://bucket/monday": "s3://bucket?endpoint=http://localhost",
		"file:///dir/monday": "/dir",
	} {
		s, name, err := OpenObject(location, withKeys())
		if err != nil || s.String() != want || name != "monday" {
			t.Errorf("%s = %v, %q, %v, want %s and monday", location, s, name, err, want)
		}
	}
	for _, location := range []string{"s3://bucket", "s3://bucket/dir/"} {
		_, _, err := OpenObject(location, withKeys())
		wantFailure(t, err, "names no object")
	}
}

func TestCredentialsComeFromVariablesOrAFile(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	must(t, os.Mkdir(home+"/.aws", 0o700))
	const profiles = "[default]\naws_access_key_id = d\naws_secret_access_key = s#1\n[ops]\naws_access_key_id=o\naws_secret_access_key=s\naws_session_token=t\n" +
		"[role]\nrole_arn=r\nsource_profile=ops\n"
	must(t, os.WriteFile(home+"/.aws/credentials", []byte(profiles), 0o600))
	must(t, os.WriteFile(home+"/broken", []byte(secret), 0o600))
	options := func(variables string) Options {
		return environment(strings.Split(strings.ReplaceAll(variables, "~", home), ",")...)
	}
	for variables, want := range map[string]string{
		"HOME=~": "d/s#1/",
		"AWS_SHARED_CREDENTIALS_FILE=~/.aws/credentials,AWS_PROFILE=ops":           "o/s/t",
		"HOME=~,AWS_ACCESS_KEY_ID=v,AWS_SECRET_ACCESS_KEY=s\n,AWS_SESSION_TOKEN=t": "v/s/t",
	} {
		provider, err := findCredentials(options(variables), false)
		must(t, err)
		keys, err := provider.GetWithContext(nil)
		must(t, err)
		if got := keys.AccessKeyID + "/" + keys.SecretAccessKey + "/" + keys.SessionToken; got != want {
			t.Errorf("%s: keys = %q, want %q", variables, got, want)
		}
	}
	for variables, cause := range map[string]string{
		"":                                     "set AWS_ACCESS_KEY_ID",
		"AWS_SECRET_ACCESS_KEY=" + secret:      "set both",
		"HOME=~,AWS_PROFILE=role":              "export-credentials",
		"HOME=~/sso,AWS_PROFILE=sso":           "export-credentials",
		"HOME=~,AWS_PROFILE=other":             `profile "other"`,
		"AWS_SHARED_CREDENTIALS_FILE=~/none":   "is missing",
		"AWS_SHARED_CREDENTIALS_FILE=~/broken": "malformed",
		"HOME=~,AWS_CA_BUNDLE=~/broken":        "no certificate",
	} {
		_, err := Open("s3://bucket?endpoint=localhost", options(variables))
		wantFailure(t, err, cause)
	}
}
