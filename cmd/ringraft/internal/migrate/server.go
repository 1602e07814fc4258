package migrate

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// Server is how to reach a Redis.
type Server struct {
	Address        string
	User, Password string
	TLS            *tls.Config // nil: none
	Dialer         Dialer      // if it is not nil, it replaces TCP and TLS
}

// Dialer opens connections, like a net.Dialer.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

var errBadURL = errors.New("the URL must be redis://[USER:PASSWORD@]HOST[:PORT], or rediss://… for TLS; percent-encode special characters of the password")

// ParseURL reads redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], or rediss:// for TLS. Errors do not show the password.
func ParseURL(text string) (s Server, db int, err error) {
	if !strings.Contains(text, "://") {
		text = "redis://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.RawQuery+u.Fragment != "" || !slices.Contains([]string{"redis", "rediss", "valkey", "valkeys"}, u.Scheme) {
		return s, 0, errBadURL
	}
	db, err = strconv.Atoi(cmp.Or(strings.TrimPrefix(u.Path, "/"), "0"))
	if err != nil || db < 0 {
		return s, 0, errBadURL
	}
	s.Address, s.User = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379")), u.User.Username()
	if s.Password, _ = u.User.Password(); u.Scheme == "rediss" || u.Scheme == "valkeys" {
		s.TLS = new(tls.Config)
	}
	return s, db, nil
}

// connect logs in. It also returns the socket below the connection.
func (s Server) connect(ctx context.Context) (redis.Conn, net.Conn, error) {
	plain := &net.Dialer{Timeout: dialTimeout}
	dial := plain.DialContext
	if s.TLS != nil {
		dial = (&tls.Dialer{NetDialer: plain, Config: s.TLS}).DialContext
	}
	if s.Dialer != nil {
		dial = s.Dialer.DialContext
	}
	socket, err := dial(ctx, "tcp", s.Address)
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		err = fmt.Errorf("%w; --redis-cacert names the authority of Redis, and --certs or --resp-ca that of the cluster", err)
	}
	if errors.As(err, new(x509.HostnameError)) {
		err = fmt.Errorf("%w; for Redis, --redis-sni gives the name in its certificate", err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("connecting to %s: %w", s.Address, err)
	}
	conn := redis.NewConn(socket, patience, patience)
	name, args := "PING", []any(nil)
	if s.Password != "" {
		if name, args = "AUTH", []any{s.User, s.Password}; s.User == "" {
			args = args[1:]
		}
	}
	if _, err = redis.DoWithTimeout(conn, dialTimeout, name, args...); err == nil {
		return conn, socket, nil
	}
	conn.Close()
	switch {
	case !isRefusal(err) && s.TLS != nil:
		err = fmt.Errorf("%w; check whether it needs a client certificate (--redis-cert and --redis-key)", err)
	case !isRefusal(err):
		err = fmt.Errorf("%w; check the port, and whether it needs TLS (rediss://)", err)
	case !temporary(err):
		err = fmt.Errorf("%w Check the user and the password", err)
	}
	return nil, nil, fmt.Errorf("logging in at %s: %w", s.Address, err)
}

func isRefusal(err error) bool { return errors.As(err, new(redis.Error)) }

// info has the fields of INFO.
type info map[string]string

func parseInfo(reply any, err error) (info, error) {
	text, err := redis.String(reply, err)
	fields := info{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields, err
}

// number returns a field that is a number, or the first one in a field such as keys=3,expires=1.
func (in info) number(name string) int64 {
	first, _, _ := strings.Cut(in[name], ",")
	n, _ := strconv.ParseInt(first[strings.IndexByte(first, '=')+1:], 10, 64)
	return n
}

// databases returns the number of keys of those that have any.
func (in info) databases() map[int]int64 {
	keys := map[int]int64{}
	for name := range in {
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
			keys[db] = in.number(name)
		}
	}
	return keys
}

var errRestarted = errors.New("has restarted or failed over, and may have lost data; check it, then run the command again with --replace")

// open connects at once, so a wrong address is reported without delay. The link fails if it later reaches another process.
func (s Server) open(ctx context.Context) (*keyspace, error) {
	k := new(keyspace)
	k.dial = func(ctx context.Context) (redis.Conn, error) {
		conn, _, err := s.connect(ctx)
		if err != nil {
			return nil, err
		}
		now, err := parseInfo(conn.Do("INFO"))
		switch {
		case err != nil:
			err = fmt.Errorf("INFO at %s: %w", s.Address, err)
		case now["redis_mode"] == "sentinel" || now["server_mode"] == "sentinel":
			err = fmt.Errorf("%s is a Sentinel; give the address of the master or of a replica", s.Address)
		case now["ringraft_version"] != "":
			err = fmt.Errorf("%s is a node of Ringraft; the URL must name Redis, and --endpoints the cluster", s.Address)
		case k.info != nil && now["run_id"] != k.info["run_id"]:
			err = fmt.Errorf("%s %w", s.Address, errRestarted)
		default:
			k.info = now
			return conn, nil
		}
		conn.Close()
		return nil, err
	}
	var err error
	k.conn, err = k.dial(ctx)
	return k, err
}
