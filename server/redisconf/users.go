package redisconf

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/redis/quoted"
)

// This file turns requirepass, user and aclfile into arguments of ACL SETUSER.

// DefaultUser is the user of clients that name none.
const DefaultUser = "default"

// User is a user of the configuration.
type User struct {
	Name  string
	Rules []string // they begin with reset, and have hashes in place of passwords
	Place string   // for errors
	// Passwords are those that the configuration has as plain text.
	Passwords []string
}

// HasShortPassword reports whether a password deserves a warning.
func (u User) HasShortPassword() bool {
	return slices.ContainsFunc(u.Passwords, func(password string) bool { return len(password) < access.MinPassword })
}

// acl has the directives about users.
type acl struct {
	password string
	ofMaster string // the password of masterauth
	file     string
	channels string // the rule that new users start with
	users    []directive
}

// OpenUser returns the default user of a Redis without a password.
func OpenUser() User {
	return User{Name: DefaultUser, Rules: []string{"reset", "on", "nopass", "~*", "&*", "+@all"}}
}

// NeedLogin reports whether clients must log in.
func NeedLogin(users []User) bool {
	i := indexOf(users, DefaultUser)
	if i < 0 {
		return false
	}
	login := loginOf(users[i].Rules)
	return !login.on || !login.noPass
}

func indexOf(users []User, name string) int {
	return slices.IndexFunc(users, func(u User) bool { return u.Name == name })
}

// Users returns the users that the configuration names. password applies if there is no requirepass, and may be "".
func (c *Config) Users(password string) ([]User, error) {
	var users []User
	places := map[string]string{}
	for _, d := range c.acl.users {
		user, err := c.acl.userOf(d)
		if err != nil {
			return nil, d.wrap(err)
		}
		if place, taken := places[user.Name]; taken {
			return nil, d.wrap(fmt.Errorf("%s has the same user; keep one", place))
		}
		places[user.Name] = user.Place
		users = append(users, user)
	}
	return c.withPassword(users, cmp.Or(c.acl.password, password))
}

func (c *Config) withPassword(users []User, password string) ([]User, error) {
	if password == "" {
		return users, nil
	}
	hash, err := hashRule(password)
	if err != nil {
		return nil, c.Errorf("requirepass", "%w", err)
	}
	i := indexOf(users, DefaultUser)
	if i < 0 {
		user := OpenUser()
		user.Rules = append(user.Rules, hash)
		user.Passwords = []string{password}
		user.Place = cmp.Or(c.places["requirepass"], "requirepass")
		return append(users, user), nil
	}
	login := loginOf(users[i].Rules)
	if login.on && !slices.Contains(login.hashes, hash) {
		return nil, c.Errorf("requirepass", "%s defines the user default without this password; remove one of the two", users[i].Place)
	}
	return users, nil
}

// userOf always adds a rule for channels. That makes the other rules mean exactly what they do in Redis.
func (a *acl) userOf(d directive) (User, error) {
	if len(d.args) == 0 || strings.ContainsAny(d.args[0], quoted.Spaces+">") {
		return User{}, errors.New("it takes a name and rules, as separate words")
	}
	user := User{Name: d.args[0], Rules: []string{"reset", a.channels}, Place: d.place}
	for _, rule := range d.args[1:] {
		switch {
		case strings.HasPrefix(rule, ">"):
			hash, err := hashRule(rule[1:])
			if err != nil {
				return User{}, err
			}
			user.Rules = append(user.Rules, hash)
			user.Passwords = append(user.Passwords, rule[1:])
		case strings.HasPrefix(rule, "<"):
			user.Rules = append(user.Rules, fmt.Sprintf("!%x", sha256.Sum256([]byte(rule[1:]))))
		case strings.EqualFold(rule, "reset"):
			user.Rules = user.Rules[:2]
		default:
			user.Rules = append(user.Rules, rule)
		}
	}
	if len(loginOf(user.Rules).hashes) > access.MaxSecrets {
		return User{}, fmt.Errorf("a user has %d passwords at most; remove the others", access.MaxSecrets)
	}
	return user, nil
}

func hashRule(password string) (string, error) {
	if len(password) > access.MaxPassword {
		return "", fmt.Errorf("a password has %d bytes at most", access.MaxPassword)
	}
	return fmt.Sprintf("#%x", sha256.Sum256([]byte(password))), nil
}

// login says how a user can log in.
type login struct {
	on     bool
	noPass bool
	hashes []string
}

func loginOf(rules []string) login {
	var l login
	for _, rule := range rules {
		rule = strings.ToLower(rule)
		switch {
		case rule == "on" || rule == "off":
			l.on = rule == "on"
		case rule == "nopass" || rule == "resetpass":
			l.noPass = rule == "nopass"
			l.hashes = nil
		case strings.HasPrefix(rule, "#"):
			l.noPass = false
			l.hashes = append(l.hashes, rule)
		case strings.HasPrefix(rule, "!"):
			l.hashes = slices.DeleteFunc(l.hashes, func(hash string) bool { return hash[1:] == rule[1:] })
		}
	}
	return l
}

// JoinPassword returns the password with which a replica of Redis would log in, or "".
func (c *Config) JoinPassword() string { return cmp.Or(c.acl.ofMaster, c.acl.password) }

// HasAllChannels reports whether new users get all channels.
func (c *Config) HasAllChannels() bool { return c.acl.channels == "allchannels" }

// HasACLFile reports whether the users come from the directive aclfile.
func (c *Config) HasACLFile() bool { return c.acl.file != "" }

// ReloadUsers is Users with the present content of that file. The process must have changed to Dir.
func (c *Config) ReloadUsers(password string) ([]User, error) {
	now := *c
	now.Dir = "."
	now.acl.users = nil
	if err := now.readACLFile(); err != nil {
		return nil, err
	}
	return now.Users(password)
}

func (c *Config) readACLFile() error {
	if c.acl.file == "" {
		return nil
	}
	if len(c.acl.users) > 0 {
		return c.Errorf("aclfile", "%s defines a user too; keep all users in one place", c.acl.users[0].place)
	}
	users, err := parseFile(resolve(c.Dir, c.acl.file), splitACLLine)
	if err != nil {
		return c.Errorf("aclfile", "%w", err)
	}
	c.acl.users = users
	return nil
}

// splitACLLine knows no quotes, as in Redis.
func splitACLLine(line string) ([]string, error) {
	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' })
	if !strings.EqualFold(words[0], "user") {
		return nil, errors.New("the line must begin with user")
	}
	return words, nil
}
