package redisclients

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// The Go clients of Sentinel, with the options that docs/clients.md shows.

// login lets a client into a cluster. The zero value is for a cluster without TLS and users.
type login struct {
	user, password string
	database       int
	caFile         string
	tls            *tls.Config
}

// asTenant returns the login of a user that has only one database.
func (l login) asTenant() login {
	return login{user: "tenant", password: "the-password-of-the-tenant", database: 5, caFile: l.caFile, tls: l.tls}
}

// environment passes the login to a script.
func (l login) environment() []string {
	if l.tls == nil {
		return nil
	}
	return []string{
		"SSL_CERT_FILE=" + os.DevNull, // Python would parse the system's certificates for each connection
		"NODE_EXTRA_CA_CERTS=",
		"LOGIN_USER=" + l.user, "LOGIN_PASSWORD=" + l.password, "LOGIN_CA=" + l.caFile, fmt.Sprint("LOGIN_DB=", l.database),
	}
}

func failoverClient(sentinels []string, login login) *redis.Client {
	dialer := &net.Dialer{Timeout: 500 * time.Millisecond}
	dial := dialer.DialContext
	if login.tls != nil {
		dial = (&tls.Dialer{NetDialer: dialer, Config: login.tls}).DialContext
	}
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    "mymaster",
		SentinelAddrs: sentinels,
		Username:      login.user,
		Password:      login.password,
		Dialer:        dial,
		DialerRetries: 1,
		DialTimeout:   10 * time.Second, // includes asking the Sentinels
		ReadTimeout:   500 * time.Millisecond,
	})
	return client
}

func rueidisSentinelOptions(sentinels []string, login login) rueidis.ClientOption {
	dialer := net.Dialer{Timeout: 500 * time.Millisecond, KeepAlive: 250 * time.Millisecond}
	options := rueidis.ClientOption{
		InitAddress:      sentinels,
		Sentinel:         rueidis.SentinelOption{MasterSet: "mymaster", Dialer: dialer, TLSConfig: login.tls},
		Username:         login.user,
		Password:         login.password,
		TLSConfig:        login.tls,
		Dialer:           dialer,
		ConnWriteTimeout: 500 * time.Millisecond,
	}
	return options
}

// writeLists does the work of a writer.
func writeLists(until context.Context, j *job, add func(key, member string) error) {
	for i := 0; until.Err() == nil; <-time.After(writerPause) {
		if err := add(fmt.Sprint(j.name, ":", i%writerLists), strconv.Itoa(i)); err == nil {
			j.report("done")
			i++
		}
	}
}

func goRedisWriter(until context.Context, sentinels string, j *job) error {
	c := failoverClient(strings.Split(sentinels, ","), j.login)
	defer c.Close()
	writeLists(until, j, func(key, member string) error { return c.RPush(until, key, member).Err() })
	return nil
}

// rueidisWriter returns a writer with further options.
func rueidisWriter(adjust ...func(*rueidis.ClientOption)) work {
	return func(until context.Context, sentinels string, j *job) error {
		options := rueidisSentinelOptions(strings.Split(sentinels, ","), j.login)
		for _, change := range adjust {
			change(&options)
		}
		c, err := rueidis.NewClient(options)
		for err != nil && until.Err() == nil { // the timeouts are short for a loaded machine
			<-time.After(writerPause)
			c, err = rueidis.NewClient(options)
		}
		if err != nil {
			return err
		}
		defer c.Close()
		writeLists(until, j, func(key, member string) error {
			return c.Do(until, c.B().Rpush().Key(key).Element(member).Build()).Error()
		})
		return nil
	}
}

// readFromReplica checks the listed replicas with rueidis, which refuses a node that does not have that role.
func readFromReplica(t *testing.T, way access, key string) {
	t.Helper()
	options := rueidisSentinelOptions(way.addresses, way.login)
	options.ReplicaOnly = true
	eventually(t, "rueidis reads from a replica", func() error {
		c, err := rueidis.NewClient(options)
		if err != nil {
			return err
		}
		defer c.Close()
		return c.Do(t.Context(), c.B().Srandmember().Key(key).Build()).Error()
	})
}

// TestDocumentedOptionsAreTested looks for each example of docs/clients.md in the programs that the tests run.
func TestDocumentedOptionsAreTested(t *testing.T) {
	t.Parallel()
	squeeze := func(text []byte) string { return strings.Join(strings.Fields(string(text)), " ") }
	tested := squeeze(readFile(t, "sentinel_clients_test.go"))
	for _, name := range []string{"sentinel.py", "celery_sentinel.py", "recovery_django.py", "recovery_rq.py", "npm/sentinel-options.js"} {
		tested += squeeze(readFile(t, "testdata", "libraries", name))
	}
	javaFiles, _ := filepath.Glob("testdata/java/*/*.*") // the pattern is valid
	for _, name := range javaFiles {
		tested += squeeze(readFile(t, name))
	}
	pages := append(readFile(t, "../../docs/clients.md"), readFile(t, "../../docs/reference/libraries.md")...)
	examples := regexp.MustCompile("(?s)```(?:go|js|python|java|properties)\n(.*?)```").FindAllSubmatch(pages, -1)
	if len(examples) < 16 {
		t.Errorf("%d examples, want at least 16", len(examples))
	}
	for _, example := range examples {
		if !strings.Contains(tested, squeeze(example[1])) {
			t.Errorf("no test uses this example:\n%s", example[1])
		}
	}
}
