package redisstart

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

const stateFile = "redis-server.json"

// state is a file in the data directory. It records what earlier starts have done.
type state struct {
	Loading string `json:"loading,omitempty"` // the file whose load has not finished
	Loaded  string `json:"loaded,omitempty"`
	// Users and Settings name those of the last configuration. If the next one lacks them, they are deleted or reset.
	Users    []string `json:"users,omitempty"`
	Settings []string `json:"settings,omitempty"`
	// UsersDigest covers the configuration's users, and the cluster's users after those were applied.
	UsersDigest string `json:"users_digest,omitempty"`

	dir    string
	onDisk []byte
}

// IsNew reports whether no node has used a data directory.
func IsNew(data string) bool {
	_, err := os.Stat(filepath.Join(data, "identity.json"))
	return errors.Is(err, fs.ErrNotExist)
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
	s = &state{dir: dir}
	path := filepath.Join(dir, stateFile)
	s.onDisk, err = os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	if err := json.Unmarshal(s.onDisk, s); err != nil {
		return nil, false, fmt.Errorf("%s is damaged: %w; delete it if the server has served clients before, or else its whole directory", path, err)
	}
	return s, true, nil
}

// save writes nothing if nothing has changed, so a node can restart on a full disk.
func (s *state) save() error {
	encoded, err := json.Marshal(s)
	if err != nil || bytes.Equal(encoded, s.onDisk) {
		return err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return fmt.Errorf("creating the data directory: %w; make dir writable for user %d, or set RINGRAFT_DATA", err, os.Getuid())
	}
	path := filepath.Join(s.dir, stateFile)
	next := path + ".next"
	if err := os.WriteFile(next, encoded, 0o600); err != nil {
		return err
	}
	if err := syncPath(next); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	s.onDisk = encoded
	return errors.Join(syncPath(s.dir), syncParent(s.dir))
}

// syncParent makes a new directory durable. A parent that cannot be read was prepared by somebody else.
func syncParent(dir string) error {
	err := syncPath(filepath.Dir(dir))
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
