package redisstart

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/startup"
)

var errBadRule = errors.New("a rule is not supported")

// userSync gives the cluster the users that were edited in the configuration. All others stay as they are.
type userSync struct {
	users     []redisconf.User
	state     *state
	log       *slog.Logger
	configure replaced.Configure // of the node, from ApplyUsers on
}

// UsersMatch implements [startup.Steps].
func (s *userSync) UsersMatch(accounts []access.Account) bool { return len(s.due(accounts)) == 0 }

func (s *userSync) given() directives { return ruleDigests(s.users) }

func ruleDigests(users []redisconf.User) directives {
	digests := directives{}
	for _, user := range users {
		digests[user.Name] = fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", user.Rules)))
	}
	return digests
}

// due returns the users to set or remove. A cluster without users gets all, since the node's ports were opened in reliance on them.
func (s *userSync) due(accounts []access.Account) []string {
	given := s.given()
	if len(accounts) > 0 || len(given) == 0 {
		return s.state.Users.edits(given)
	}
	return append(given.names(), redisconf.DefaultUser) // Redis has it beside any other users
}

// ApplyUsers implements [startup.Steps]. If no user changes, Prepare saves the state.
func (s *userSync) ApplyUsers(ctx context.Context, node startup.Node) error {
	s.configure = node.Configure
	if slices.Contains(slices.Collect(maps.Values(s.state.Users)), unrecorded) {
		s.log.Warn("the first start after an update from 1.2 keeps the cluster's users; apply any edit of them with ACL SETUSER")
	}
	if !s.UsersMatch(node.Map().Users) {
		if err := s.applyDue(ctx, node); err != nil {
			return err
		}
	}
	s.state.Users = s.given()
	return nil
}

func (s *userSync) applyDue(ctx context.Context, node startup.Node) error {
	if err := node.Ready(ctx); err != nil {
		return err
	}
	cluster, err := node.Configure.Latest(ctx)
	if err != nil {
		return err
	}
	joined, err := s.state.hasJustJoined(ctx, node)
	if err != nil {
		return err
	}
	accounts := cluster.Map.Users
	if joined && len(accounts) > 0 && len(s.state.Users) == 0 {
		s.log.Warn("the configuration's users are not applied: a node that joins keeps those of the cluster; change them with ACL SETUSER")
		return nil
	}
	due := s.withoutOutdated(s.due(accounts), cluster, node)
	if len(accounts) == 0 {
		s.state.Users.addMissing(due, unapplied)
	}
	failure := s.change(ctx, node, due)
	err = s.noteLastChange(ctx) // also after a failure, so that the operator can take the applied edits back
	return cmp.Or(failure, err)
}

// noteLastChange saves that the next edit of a user is newer than all changes so far.
func (s *userSync) noteLastChange(ctx context.Context) error {
	cluster, err := s.configure.Latest(ctx)
	if err != nil {
		return err
	}
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.UsersSince = cluster.Last()
	return s.state.save()
}

func (s *userSync) change(ctx context.Context, node startup.Node, due []string) error {
	if err := s.setEdited(ctx, node, due); err != nil {
		return err
	}
	if err := s.removeFormer(ctx, node, due); err != nil {
		return fmt.Errorf("removing users that the configuration no longer has: %w", err)
	}
	s.state.Users = s.given()
	return nil
}

func (s *userSync) setEdited(ctx context.Context, node startup.Node, due []string) error {
	given := s.given()
	for _, user := range s.users {
		if !slices.Contains(due, user.Name) {
			continue
		}
		before := maps.Clone(s.state.Users)
		if err := s.begin(user.Name); err != nil {
			return err
		}
		err := setUser(ctx, node, user)
		if errors.Is(err, errBadRule) { // nothing has changed, so taking the edit back must not count as another one
			s.state.Users = before
			err = errors.Join(err, s.state.save())
		}
		if err != nil {
			return fmt.Errorf("%s: user: %w", user.Place, err)
		}
		s.state.Users[user.Name] = given[user.Name]
	}
	return nil
}

// begin records that a user may change, so that the next start can complete an interrupted change.
func (s *userSync) begin(name string) error {
	s.state.Users[name] = unapplied
	return s.state.save()
}

func (s *userSync) removeFormer(ctx context.Context, node startup.Node, due []string) error {
	given := s.given()
	for _, name := range due {
		if _, kept := given[name]; kept {
			continue
		}
		if err := s.begin(name); err != nil {
			return err
		}
		if err := removeUser(ctx, node, name); err != nil {
			return err
		}
	}
	err := run(ctx, node, "ACL", "DELUSER", startup.LockedAdmin)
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
	return fmt.Errorf("%w: %s", errBadRule, parts[len(parts)-1])
}

// changeACL adds startup.LockedAdmin if the change needs it. Another starting node may delete that user in between.
func changeACL(ctx context.Context, node startup.Node, args ...any) error {
	for try := 1; ; try++ {
		err := run(ctx, node, "ACL", args...)
		if !needsAdministrator(err) || try == maxTries {
			return err
		}
		if err := run(ctx, node, "ACL", "SETUSER", startup.LockedAdmin, "reset", "on", "~*", "&*", "+@all"); err != nil {
			return err
		}
	}
}
