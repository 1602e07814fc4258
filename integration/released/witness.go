package released

import (
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// A recorded cluster of the name "witness" has Redis's slots, and these beside its data nodes.
const (
	// Witness is the id of its witness.
	Witness = "n3"
	// ArchiveDir and BackupFile are the names of its archive and its backup.
	ArchiveDir = "archive"
	BackupFile = "backup"
)

// HasWitness reports whether one of the [Clusters] is of that kind.
func HasWitness(cluster string) bool { return path.Base(cluster) == "witness" }

// LongWrites returns Redis commands that such a cluster has run for the parts "snapshot" and "log". They exceed the limits of release 1.2.
// A [View] cannot show their values.
func LongWrites(part string) [][]string {
	const long = 17 << 20
	return [][]string{
		{"SET", part + strings.Repeat("k", 30<<10), "at a long key"},
		{"SET", part + ":string", strings.Repeat("s", long)},
		{"HSET", part + ":hash", "field", strings.Repeat("e", long)},
	}
}

// CheckLongWrites reads their values at a Redis port.
func CheckLongWrites(address string) error {
	conn, err := redis.Dial("tcp", address, redis.DialUsername(Admin), redis.DialPassword(Secret), redis.DialReadTimeout(2*time.Minute))
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, write := range append(LongWrites("snapshot"), LongWrites("log")...) {
		last := len(write) - 1
		read := strings.Replace(write[0], "SET", "GET", 1)
		got, err := redis.String(conn.Do(read, redis.Args{}.AddFlat(write[1:last])...))
		if err != nil {
			return fmt.Errorf("%s %.20q: %w", read, write[1], err)
		}
		if got != write[last] {
			return fmt.Errorf("%s %.20q: got %s, want %s", read, write[1], short([]byte(got)), short([]byte(write[last])))
		}
	}
	return nil
}
