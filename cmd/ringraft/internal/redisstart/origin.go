package redisstart

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

// This file tells from the first field of a dump who has made it. That of Redis and Valkey is always their version.

// headBytes cover the header of a dump, and a first field of Ringraft.
const headBytes = 256

func isWrittenByMember(path string) bool { return hasMark(path, memberMark) }

func hasMark(path, mark string) bool {
	name, _, ok := firstField(path)
	return ok && name == mark
}

// isSentByCluster reports whether redis-cli --rdb or ringraft export has got the dump from the node's cluster.
func isSentByCluster(cfg Config, path string) bool {
	name, cluster, ok := firstField(path)
	if !ok || name != backup.ClusterField {
		return false
	}
	own := clusterOf(cfg.Data)
	return cluster == own || own == "" && !cfg.Alone // a member with a damaged identity must be able to rejoin
}

// isSentByOldRelease reports whether the dump has no field, like those that releases up to 1.3.0 send.
func isSentByOldRelease(path string) bool { return hasMark(path, "") }

// isEmpty is true for what redis-cli --rdb leaves if the node ends before the first byte.
func isEmpty(path string) bool {
	stat, err := os.Stat(path)
	return err == nil && stat.Mode().IsRegular() && stat.Size() == 0
}

func firstField(path string) (name, value string, ok bool) {
	stat, err := os.Stat(path)
	if err != nil || !stat.Mode().IsRegular() { // a pipe can be read only once
		return "", "", false
	}
	f, err := os.Open(path)
	if err != nil {
		return "", "", false
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, headBytes)) // a part has the field, or is refused
	return rdb.FirstField(head)
}

// clusterOf returns the id of a data directory's cluster, or "". The node reports an identity that it cannot read.
func clusterOf(data string) string {
	var identity struct{ Cluster string }
	encoded, _ := os.ReadFile(filepath.Join(data, "identity.json"))
	_ = json.Unmarshal(encoded, &identity)
	return identity.Cluster
}
