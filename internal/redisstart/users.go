package redisstart

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/redisconf"
	"github.com/ringraft/ringraft/internal/startup"
)

// lockedAdmin is an administrator without a password, so nobody can log in with it. A cluster needs an administrator, and Redis does not.
const lockedAdmin = "ringraft-locked"

// userSync gives the cluster the users of the configuration. Users that no configuration has named stay.
type userSync struct {
	users []redisconf.User
	state *state
}

// UsersMatch implements [startup.Steps].
func (s *userSync) UsersMatch(accounts []access.Account) bool {
	return len(s.users)+len(s.state.Users) == 0 || s.state.UsersDigest == s.digest(accounts)
}

func (s *userSync) digest(accounts []access.Account) string {
	hash := sha256.New()
	for _, u := range s.users {
		fmt.Fprintf(hash, "%q %q %+v\n", u.Name, u.Rules, access.Find(accounts, u.Name))
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// ApplyUsers implements [startup.Steps].
func (s *userSync) ApplyUsers(ctx context.Context, node startup.Node) error {
	accounts := node.Map().Users
	if s.UsersMatch(accounts) {
		return nil
	}
	if err := s.begin(len(accounts) == 0); err != nil {
		return err
	}
	for _, user := range s.users {
		if err := setUser(ctx, node, user); err != nil {
			return fmt.Errorf("%s: user: %w", user.Place, err)
		}
	}
	if err := s.removeFormer(ctx, node); err != nil {
		return fmt.Errorf("removing users that the configuration no longer has: %w", err)
	}
	s.state.Users = s.names()
	s.state.UsersDigest = s.digest(node.Map().Users)
	return s.state.save()
}

func (s *userSync) names() []string {
	var names []string
	for _, user := range s.users {
		names = append(names, user.Name)
	}
	return names
}

// begin records the users that may change, so that the next start can complete an interrupted change.
func (s *userSync) begin(first bool) error {
	names := append(s.names(), s.state.Users...)
	if first {
		names = append(names, redisconf.DefaultUser) // Redis has it beside any other users
	}
	slices.Sort(names)
	s.state.Users = slices.Compact(names)
	s.state.UsersDigest = ""
	return s.state.save()
}

func (s *userSync) removeFormer(ctx context.Context, node startup.Node) error {
	kept := s.names()
	for _, name := range s.state.Users {
		if slices.Contains(kept, name) {
			continue
		}
		if err := removeUser(ctx, node, name); err != nil {
			return err
		}
	}
	err := run(ctx, node, "ACL", "DELUSER", lockedAdmin)
	if needsAdministrator(err) {
		return nil
	}
	return err
}

func removeUser(ctx context.Context, node startup.Node, name string) error {
	if name == redisconf.DefaultUser {
		return setUser(ctx, node, redisconf.OpenUser())
	}
	return changeACL(ctx, node, "DELUSER", name)
}

func setUser(ctx context.Context, node startup.Node, user redisconf.User) error {
	err := changeACL(ctx, node, redis.Args{"SETUSER", user.Name}.AddFlat(user.Rules)...)
	if !isBadRule(err) {
		return err
	}
	// The reply quotes the rule, which may be a password without its >.
	parts := strings.Split(err.Error(), "': ")
	return errors.New("a rule is not supported: " + parts[len(parts)-1])
}

// changeACL adds lockedAdmin if the change needs it. Another starting node may delete that user in between.
func changeACL(ctx context.Context, node startup.Node, args ...any) error {
	for try := 1; ; try++ {
		err := run(ctx, node, "ACL", args...)
		if !needsAdministrator(err) || try == maxTries {
			return err
		}
		if err := run(ctx, node, "ACL", "SETUSER", lockedAdmin, "reset", "on", "~*", "&*", "+@all"); err != nil {
			return err
		}
	}
}
