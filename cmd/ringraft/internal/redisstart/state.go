package redisstart

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/google/renameio/v2"

	"github.com/ringraft/ringraft/internal/sys/dirsync"
)

const stateFile = "redis-server.json"

var errDamaged = errors.New("damaged")

// state is a file in the data directory. It records what earlier starts have done.
type state struct {
	Loading string `json:"loading,omitempty"` // the file whose load has not finished
	Loaded  string `json:"loaded,omitempty"`
	// Known is nil if no start has recorded it, as in release 1.2.
	Known *knownFiles `json:"known_files,omitempty"`
	// New is set until the first start with a new data directory is complete.
	New bool `json:"new,omitempty"`
	// Users has a digest of each user's rules in the last configuration, and Settings has its values.
	Users    directives `json:"user_digests,omitempty"`
	Settings directives `json:"setting_values,omitempty"`
	// UsersSince and SettingsSince are the number of the cluster's last change when they were applied, see package replaced.
	UsersSince    uint64 `json:"users_since,omitempty"`
	SettingsSince uint64 `json:"settings_since,omitempty"`
	// SavedUsers has a digest of each account at the last ACL SAVE, and "" for a user of the configuration that was deleted.
	SavedUsers directives `json:"saved_users,omitempty"`
	// Release 1.2 knows only the names, and has UsersDigest once it has applied all users.
	UserNames    []string `json:"users,omitempty"`
	SettingNames []string `json:"settings,omitempty"`
	UsersDigest  string   `json:"users_digest,omitempty"`

	dir    string
	onDisk []byte
	mu     sync.Mutex // held for a change once the node serves clients
}

// IsNew reports whether no node has used a data directory.
func IsNew(data string) bool {
	_, identityErr := os.Stat(filepath.Join(data, "identity.json"))
	_, groupsErr := os.Stat(filepath.Join(data, "groups"))
	return errors.Is(identityErr, fs.ErrNotExist) && errors.Is(groupsErr, fs.ErrNotExist)
}

// CheckLoaded refuses a data directory that has only a part of Redis's data.
func CheckLoaded(data string) error {
	if _, err := os.Stat(filepath.Join(data, stateFile)); err != nil {
		return nil // the node reports a directory that it cannot read
	}
	s, _, err := readState(data)
	if err == nil && s.Loading != "" {
		return fmt.Errorf("the load of %s has not finished: start ringraft redis-server to repeat it, or delete %s to start empty", s.Loading, data)
	}
	return err
}

func readState(dir string) (s *state, found bool, err error) {
	s = &state{dir: dir, Users: directives{}, Settings: directives{}}
	path := filepath.Join(dir, stateFile)
	s.onDisk, err = os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	if err := json.Unmarshal(s.onDisk, s); err != nil {
		return nil, false, fmt.Errorf("%s is %w: %w; delete it if the server has served clients before, or else its whole directory", path, errDamaged, err)
	}
	if s.UsersDigest == "" {
		s.Users.addMissing(s.UserNames, unapplied)
	}
	s.Users.addMissing(s.UserNames, unrecorded)
	s.Settings.addMissing(s.SettingNames, unrecorded)
	return s, true, nil
}

// appliedState replaces a damaged file on a member of a cluster. It counts no directive as edited, so the cluster keeps its values.
func appliedState(cfg Config) *state {
	users := userSync{users: cfg.Users}
	return &state{dir: cfg.Data, Users: users.given(), Settings: cfg.Settings}
}

// save writes nothing if nothing has changed, so a node can restart on a full disk.
func (s *state) save() error {
	s.UserNames = s.Users.names()
	s.SettingNames = s.Settings.names()
	encoded, err := json.Marshal(s)
	if err != nil || bytes.Equal(encoded, s.onDisk) {
		return err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return fmt.Errorf("creating the data directory: %w; make dir writable for user %d, or set RINGRAFT_DATA", err, os.Getuid())
	}
	if err := renameio.WriteFile(filepath.Join(s.dir, stateFile), encoded, 0o600, renameio.WithTempDir(s.dir)); err != nil {
		return err
	}
	s.onDisk = encoded
	return errors.Join(dirsync.Sync(s.dir), syncParent(s.dir))
}

// syncParent makes a new directory durable. A parent that cannot be read was prepared by somebody else.
func syncParent(dir string) error {
	err := dirsync.Sync(filepath.Dir(dir))
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}
