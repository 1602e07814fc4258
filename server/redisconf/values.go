package redisconf

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"log/syslog"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// This file parses the values of the applied directives.

// setter applies a directive.
type setter func(*Config, directive) error

// single returns the setter of a directive with one value.
func single[T any](parse func(string) (T, error), store func(*Config, T)) setter {
	return func(c *Config, d directive) error {
		value, err := d.value()
		if err != nil {
			return err
		}
		parsed, err := parse(value)
		if err != nil {
			return err
		}
		store(c, parsed)
		return nil
	}
}

func field[T any](parse func(string) (T, error), of func(*Config) *T) setter {
	return single(parse, func(c *Config, value T) { *of(c) = value })
}

func setting[T any](name string, parse func(string) (T, error)) setter {
	return single(parse, func(c *Config, value T) { c.Settings[name] = fmt.Sprint(value) })
}

func nodeSetting(name string, parse func(string) (int, error)) setter {
	return single(parse, func(c *Config, value int) { c.NodeSettings[name] = int64(value) })
}

// byReader is the setter of the directives that the reader has applied.
func byReader(*Config, directive) error { return nil }

func text(value string) (string, error) { return value, nil }

func oneOf(choices ...string) func(string) (string, error) {
	return func(value string) (string, error) {
		value = strings.ToLower(value)
		if !slices.Contains(choices, value) {
			return "", fmt.Errorf("it must be one of %s", strings.Join(choices, ", "))
		}
		return value, nil
	}
}

func yesOrNo(value string) (bool, error) {
	value, err := oneOf("yes", "no")(value)
	return value == "yes", err
}

func between(least, most int) func(string) (int, error) {
	return func(value string) (int, error) {
		n, err := strconv.Atoi(value)
		if err != nil || n < least || n > most {
			return 0, fmt.Errorf("it must be a whole number between %d and %d", least, most)
		}
		return n, nil
	}
}

func port(value string) (int, error) { return between(0, math.MaxUint16)(value) }

func slowLogLength(value string) (int, error) {
	n, err := between(0, math.MaxInt)(value)
	return min(n, reqlog.Most), err
}

func fileName(value string) (string, error) {
	if value == "" || strings.Contains(value, "/") {
		return "", errors.New("it must be a name without a directory; dir sets that")
	}
	return value, nil
}

func permissions(value string) (fs.FileMode, error) {
	mode, err := strconv.ParseUint(value, 8, 9)
	if err != nil {
		return 0, errors.New("it must be an octal number up to 777")
	}
	return fs.FileMode(mode), nil
}

func memorySize(value string) (int64, error) {
	size, err := placement.ParseCapacity(value)
	if err != nil {
		return 0, errors.New("it must be a whole number with a unit, such as 100mb or 2gb, and at least 1mb; 0 is no limit")
	}
	return size, nil
}

// policy takes LRM for LRU. Both evict from the same set of keys.
func policy(value string) (string, error) {
	value = strings.Replace(strings.ToLower(value), "-lrm", "-lru", 1)
	if _, err := rule.ParsePolicy(value); err != nil {
		return "", fmt.Errorf("it must be one of %s", strings.Join(rule.PolicyNames(), ", "))
	}
	return value, nil
}

func eventLetters(value string) (string, error) {
	if _, err := (placement.Settings{}).Set("notify-keyspace-events", value); err != nil {
		return "", errors.New("it must be a selection of the letters KEAg$lshzxetdnm")
	}
	return value, nil
}

func logLevel(value string) (slog.Level, error) {
	value, err := oneOf("debug", "verbose", "notice", "warning", "nothing")(value)
	switch value {
	case "debug":
		return slog.LevelDebug, nil
	case "warning":
		return slog.LevelWarn, nil
	case "nothing":
		return slog.LevelError + 1, nil
	}
	return slog.LevelInfo, err
}

func isJSON(value string) (bool, error) {
	value, err := oneOf("legacy", "logfmt", "json")(value)
	return value == "json", err
}

func isSystemd(value string) (bool, error) {
	value, err := oneOf("no", "systemd", "auto")(value)
	return value != "no", err
}

func setBind(c *Config, d directive) error {
	const maxAddresses = 16
	c.Bind = d.list()
	if len(c.Bind) == 0 || len(c.Bind) > maxAddresses {
		return fmt.Errorf("it takes 1 to %d addresses; port 0 turns TCP off", maxAddresses)
	}
	if slices.ContainsFunc(c.Bind, func(host string) bool { return host == "-" || host[0] == '#' }) {
		return errors.New("it takes only addresses; put a comment on its own line")
	}
	return nil
}

func setProtocols(c *Config, d directive) error {
	versions := strings.Fields(strings.ToLower(strings.Join(d.args, " ")))
	switch {
	case len(versions) == 0 || slices.Contains(versions, "tlsv1.2"):
		c.TLS.MinVersion = "1.2"
	case slices.Contains(versions, "tlsv1.3"):
		c.TLS.MinVersion = "1.3"
	default:
		return errors.New("it must include TLSv1.2 or TLSv1.3")
	}
	return nil
}

func addUser(c *Config, d directive) error {
	c.acl.users = append(c.acl.users, d)
	return nil
}

// setDatabases takes up to 16 as no directive. Nearly every redis.conf has one, which must not count as edited after an upgrade.
func setDatabases(c *Config, n int) {
	delete(c.Settings, "databases")
	if n > database.LowCount {
		c.Settings["databases"] = strconv.Itoa(n)
	}
}

func facility(value string) (syslog.Priority, error) {
	names := []string{"local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7", "user"}
	name, err := oneOf(names...)(value)
	if name == "user" {
		return syslog.LOG_USER, nil
	}
	const step = syslog.LOG_LOCAL1 - syslog.LOG_LOCAL0
	return syslog.LOG_LOCAL0 + step*syslog.Priority(slices.Index(names, name)), err
}

// addSavePoints takes pairs of seconds and changes. An empty value removes the earlier ones.
func addSavePoints(c *Config, d directive) error {
	if err := checkNoOption(d); err != nil {
		return err
	}
	numbers := strings.Fields(strings.Trim(strings.Join(d.args, " "), `"'`)) // no shell may have removed the quotes
	c.Files.HasSave = true
	if len(numbers) == 0 {
		c.Files.SavePoints = ""
		return nil
	}
	isNoNumber := func(word string) bool { return strings.Trim(word, "0123456789") != "" }
	if len(numbers)%2 != 0 || slices.ContainsFunc(numbers, isNoNumber) {
		return errors.New(`it takes pairs of seconds and changes, or ""`)
	}
	c.Files.SavePoints = strings.TrimSpace(c.Files.SavePoints + " " + strings.Join(numbers, " "))
	return nil
}

// renameCommand shows no new name in an error, since that serves as a password.
func renameCommand(c *Config, d directive) error {
	const longestName = 64 // bytes
	if len(d.args) != 2 {
		return errors.New(`it takes a command and its new name, or ""`)
	}
	name := strings.ToLower(d.args[0])
	switch {
	case name == "get" || name == "mget":
		return errors.New("GET and MGET keep their names; forbid them with an ACL rule")
	case len(d.args[1]) > longestName:
		return fmt.Errorf("the new name has %d bytes at most", longestName)
	}
	c.Renamed[name] = strings.ToLower(d.args[1])
	return nil
}
