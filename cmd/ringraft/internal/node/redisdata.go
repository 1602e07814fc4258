package node

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/tempdata"
	"github.com/ringraft/ringraft/placement"
)

// This file lets the values of a redis-server without persistence end with its process.

// imageData is what the entry point of the container image makes of its default data directory.
const imageData = "node"

// openData prepares the data directory. Call release after the node has closed.
func (n *redisNode) openData() (release func() error, err error) {
	release = func() error { return nil }
	if !n.wantsTemporaryData() || hasStoredArchive(n.cfg.Data) {
		n.notePersistence()
		return release, tempdata.Keep(n.cfg.Data)
	}
	dir, err := tempdata.Open(n.cfg.Data)
	if err != nil {
		return nil, fmt.Errorf("emptying the data directory: %w", err)
	}
	if dir == nil {
		n.notePersistence()
		return release, nil
	}
	data := n.cfg.Data
	n.cfg.Logger.Info("this configuration has no persistence, so the data directory is emptied at the exit and at each start", "data", data)
	n.directives.OnPersistence = func() error { return tempdata.Keep(data) }
	return func() error {
		if hasStoredArchive(data) {
			return errors.Join(tempdata.Keep(data), dir.Close())
		}
		return dir.Close()
	}, nil
}

func (n *redisNode) wantsTemporaryData() bool {
	isNamed := filepath.Clean(n.cfg.Data) != defaultData && n.cfg.Data != imageData
	return n.conf.LacksPersistence() && n.alone() && !n.env.IsSet("peer") && !isNamed && !isArchive(n.cfg.Archive)
}

func hasStoredArchive(data string) bool { return isArchive(storedMap(data).Archive.Location) }

func isArchive(location string) bool { return location != "" && location != placement.NoArchive }

func (n *redisNode) notePersistence() {
	if n.conf.LacksPersistence() && !n.cfg.Cache {
		n.cfg.Logger.Info("this configuration has no persistence, but the data directory is kept, and each write waits for the disk; " +
			"if the values can be computed again, start a new cluster with --cache, whose writes go to the disk without a wait")
	}
}
