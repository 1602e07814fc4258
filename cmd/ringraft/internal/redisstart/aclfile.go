package redisstart

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/redisconf"
	"github.com/ringraft/ringraft/server/startup"
)

// noteTimeout is how long ACL LOAD waits for a leader after its last change.
const noteTimeout = 5 * time.Second

// aclFile implements [startup.ACLFile]. ACL SAVE cannot write the file, which has no form for salted passwords. It records the users
// instead, so that ACL LOAD does not undo what was saved.
type aclFile struct {
	read  func() ([]redisconf.User, error)
	state *state
	users *userSync

	mu sync.Mutex // one command at a time
}

// accountDigests has no entry for a missing user.
func accountDigests(accounts []access.Account) directives {
	digests := directives{}
	for _, a := range accounts {
		digests[a.Name] = fmt.Sprintf("%x", sha256.Sum256(op.EncodeDetail(a)))
	}
	return digests
}

func (f *aclFile) Save(accounts []access.Account) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	saved := accountDigests(accounts)
	saved.addMissing(f.state.Users.names(), "")
	delete(saved, startup.LockedAdmin)
	return f.record(f.state.Users, saved)
}

func (f *aclFile) Load(accounts []access.Account, replace func([]startup.User, []access.Account) error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	users, err := f.read()
	if err != nil || len(users)+len(accounts) == 0 {
		return err
	}
	given := ruleDigests(users)
	if given[redisconf.DefaultUser] == "" {
		users = append(users, redisconf.OpenUser())
	}
	saved := f.stillSaved(given, accountDigests(accounts))
	var loaded []startup.User
	for _, user := range users {
		if _, stays := saved[user.Name]; !stays {
			loaded = append(loaded, startup.User{Name: user.Name, Rules: user.Rules, Place: user.Place})
		}
	}
	kept := slices.DeleteFunc(slices.Clone(accounts), func(a access.Account) bool { return saved[a.Name] == "" })
	if err := replace(loaded, kept); err != nil {
		return err
	}
	if err := f.record(given, saved); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), noteTimeout)
	defer cancel()
	if err := f.users.noteLastChange(ctx); err != nil {
		return fmt.Errorf("the file is applied, but the node has not recorded that, so repeat ACL LOAD: %w", err)
	}
	return nil
}

// stillSaved returns the saved users that stay as they are. A user's line wins if that line or the user has changed since.
func (f *aclFile) stillSaved(given, present directives) directives {
	saved := maps.Clone(f.state.SavedUsers)
	maps.DeleteFunc(saved, func(name, digest string) bool {
		return given[name] != f.state.Users[name] || given[name] != "" && present[name] != digest
	})
	return saved
}

func (f *aclFile) record(given, saved directives) error {
	f.state.mu.Lock()
	defer f.state.mu.Unlock()
	f.state.Users = given
	f.state.SavedUsers = saved
	return f.state.save()
}
