// Package redisconf reads the configuration of redis-server: a redis.conf, standard input and arguments.
// See docs/decisions/0105-redis-server.md.
//
// Invariants:
//   - The table has a row for each directive. A directive without a row is an error.
//   - A directive that restricts access is applied or refused.
//   - An error names the file and the line. It never shows text that may be a password.
package redisconf

import (
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"log/syslog"
	"slices"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/placement"
)

// Config is the result of all directives, with the defaults of Redis. Relative paths start at Dir.
type Config struct {
	Dir string

	Bind           []string // nil without the directive
	Port           int      // 0: none
	ProtectedMode  bool
	UnixSocket     string
	UnixSocketPerm fs.FileMode
	TLS            TLS

	// Settings are those of the cluster, and NodeSettings those of this node. Both have only the given directives, by name.
	Settings     map[string]string
	NodeSettings map[string]int64
	Files        DataFiles
	Cache        bool // the flag of ringraft server

	Renamed     map[string]string // the new names of commands, or ""; in lower case
	MinReplicas int
	Zone        string

	Daemonize bool
	Systemd   bool // send notifications to systemd, if it listens
	PIDFile   string
	LogFile   string // "": standard output
	LogLevel  slog.Level
	LogJSON   bool
	Syslog    Syslog

	// Needless names the given directives that have no effect, sorted.
	Needless []string

	acl    acl
	places map[string]string // of the last directive with each name
}

// TLS configures the port for TLS.
type TLS struct {
	Port          int    // 0: none
	Cert, Key, CA string // files
	AuthClients   string // no, optional or yes
	MinVersion    string // 1.2 or 1.3
}

// Syslog says whether the log also goes to the system's logger.
type Syslog struct {
	Enabled  bool
	Ident    string
	Facility syslog.Priority
}

// DataFiles says where Redis keeps its data.
type DataFiles struct {
	Dump          string
	SavePoints    string // the numbers of the directives save, or ""
	HasSave       bool   // there is such a directive
	AppendOnly    bool
	AppendDir     string
	AppendFile    string
	LoadTruncated bool // an incomplete last command is dropped
}

// DefaultPort is the port of Redis.
const DefaultPort = 6379

// Default returns the configuration without any directive.
func Default() *Config {
	return &Config{
		Dir:           ".",
		Port:          DefaultPort,
		ProtectedMode: true,
		TLS:           TLS{AuthClients: "yes", MinVersion: "1.2"},
		Settings:      map[string]string{},
		NodeSettings:  map[string]int64{},
		Files:         DataFiles{Dump: "dump.rdb", AppendDir: "appendonlydir", AppendFile: "appendonly.aof", LoadTruncated: true},
		Renamed:       map[string]string{},
		Syslog:        Syslog{Ident: "redis", Facility: syslog.LOG_LOCAL0},
		acl:           acl{channels: "resetchannels"},
		places:        map[string]string{},
	}
}

// DefaultSettings returns Redis's default for each name that [Config.Settings] can have.
func DefaultSettings() map[string]string {
	return map[string]string{
		"maxmemory": fmt.Sprint(int64(placement.MaxCapacity)), "maxmemory-policy": "noeviction", "notify-keyspace-events": "",
		"databases": fmt.Sprint(database.LowCount),
	}
}

// Load reads the arguments of redis-server, without the program's name, and the files that they name.
func Load(args []string, stdin io.Reader) (*Config, error) {
	r := &reader{dir: "."}
	if err := r.readCommandLine(args, stdin); err != nil {
		return nil, err
	}
	c := Default()
	c.Dir = r.dir
	if err := c.apply(r.directives); err != nil {
		return nil, err
	}
	if err := c.readACLFile(); err != nil {
		return nil, err
	}
	if err := c.checkPorts(); err != nil {
		return nil, err
	}
	return c, nil
}

// Has reports whether a directive was given.
func (c *Config) Has(name string) bool { return c.places[name] != "" }

// LacksPersistence reports whether Redis would write nothing to disk. Without the directive save, it would write dumps.
func (c *Config) LacksPersistence() bool {
	return c.Has("save") && c.Files.SavePoints == "" && !c.Files.AppendOnly
}

// Errorf returns an error about a directive, with its file and line.
func (c *Config) Errorf(name, format string, args ...any) error {
	return directive{name: name, place: c.places[name]}.wrap(fmt.Errorf(format, args...))
}

func (c *Config) apply(directives []directive) error {
	rows := rowsByName()
	last := map[string]int{}
	for i, d := range directives {
		last[d.name] = i
	}
	for i, d := range directives {
		row, known := rows.find(d.name)
		if !known {
			return rows.unknown(d)
		}
		if i != last[d.name] && !row.adds {
			continue
		}
		c.places[d.name] = d.place
		if err := row.handle(c, d); err != nil {
			return d.wrap(err)
		}
	}
	slices.Sort(c.Needless)
	return nil
}

func (c *Config) checkPorts() error {
	switch {
	case c.Port == 0 && c.TLS.Port == 0 && c.UnixSocket == "":
		return c.Errorf("port", "the server would listen nowhere; set port, tls-port or unixsocket")
	case c.TLS.Port == 0:
		return nil
	case c.TLS.Port == c.Port:
		return c.Errorf("tls-port", "it is the same as port; set port 0")
	case c.TLS.Cert == "" || c.TLS.Key == "":
		return c.Errorf("tls-port", "it needs tls-cert-file and tls-key-file")
	case c.TLS.CA == "" && c.TLS.AuthClients != "no":
		return c.Errorf("tls-port", "it needs tls-ca-cert-file, or tls-auth-clients no")
	}
	return nil
}
