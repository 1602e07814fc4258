package storage

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
)

const (
	identityFile   = "identity.json"
	identityFormat = 1
	// redisSlotsFormat is identityFormat for a member of a cluster with op.RedisHash. Programs that know only op.XXHash refuse the
	// directory, even if it has no cluster map yet.
	redisSlotsFormat = 2
	// maxIdentity bounds identity.json, in bytes: some thousand members.
	maxIdentity = 1 << 20
	// incarnationBytes is the length of an incarnation before it is printed in hex.
	incarnationBytes = 16
)

// Identity is who a node is. It is written when the data directory is made, and once more when the
// node forms a cluster.
type Identity struct {
	Format      int    `json:"format"`
	Node        string `json:"node"`
	Incarnation string `json:"incarnation"` // 128 random bits in hex: a wiped directory gets others
	// Log is the kind of all logs in the directory. It changes only from wal to shared.
	Log LogKind `json:"log,omitempty"`

	Cluster string            `json:"cluster,omitempty"` // "" until formed
	Members map[string]string `json:"members,omitempty"` // node to incarnation, at formation or when this node joined
	// Joined is the epoch at which the node has joined the cluster. 0: it has formed the cluster.
	Joined uint64 `json:"joined,omitempty"`
}

func newIdentity(node string, log LogKind) Identity {
	var b [incarnationBytes]byte
	rand.Read(b[:]) // never fails
	return Identity{Format: identityFormat, Node: node, Incarnation: hex.EncodeToString(b[:]), Log: cmp.Or(log, LogShared)}
}

// loadIdentity returns the identity of the directory, and creates it in a
// directory that holds no groups. It refuses one of another node, or with logs of
// another kind than log, if that is not "".
func loadIdentity(dir, node string, log LogKind) (Identity, error) {
	b, err := readBounded(filepath.Join(dir, identityFile), maxIdentity)
	if errors.Is(err, fs.ErrNotExist) {
		return createIdentity(dir, node, log)
	}
	if err != nil {
		return Identity{}, err
	}
	id, err := decodeIdentity(b)
	if err != nil {
		return Identity{}, fmt.Errorf("%s: %w", identityFile, err)
	}
	if id.Node != node {
		return Identity{}, fmt.Errorf("%w: %s; start that node with it, or choose another --data", errForeign, id.Node)
	}
	has := id.Log
	if id.hasWAL() {
		has = LogShared // see convertWAL
	}
	if log != "" && log != has {
		return Identity{}, fmt.Errorf("--log is %s, but its logs are of the kind %s; say --log %[2]s, or choose another --data", log, cmp.Or(id.Log, LogWAL))
	}
	return id, nil
}

func createIdentity(dir, node string, log LogKind) (Identity, error) {
	for _, name := range []string{groupsDir, mapFile} {
		if !absent(filepath.Join(dir, name)) {
			return Identity{}, fmt.Errorf("%w: %s is missing while %s exists; %s", ErrDamaged, identityFile, name, adviseRestore)
		}
	}
	id := newIdentity(node, log)
	return id, id.save(dir)
}

func (id Identity) save(dir string) error {
	b, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return fmt.Errorf("encode identity: %w", err)
	}
	return writeAtomic(filepath.Join(dir, identityFile), append(b, '\n'))
}

func decodeIdentity(b []byte) (Identity, error) {
	var version struct{ Format int }
	err := json.Unmarshal(b, &version)
	if err == nil && version.Format > redisSlotsFormat {
		return Identity{}, fmt.Errorf("%w: %d, this program knows %d; start the version that wrote it, or a later one", errNewer, version.Format, redisSlotsFormat)
	}
	var id Identity
	if err == nil {
		d := json.NewDecoder(bytes.NewReader(b))
		d.DisallowUnknownFields()
		err = d.Decode(&id)
	}
	if err == nil {
		err = id.check()
	}
	if err != nil {
		return Identity{}, fmt.Errorf("%w: %v; %s", ErrDamaged, err, adviseRestore)
	}
	return id, nil
}

// formatOf returns the format for a member of a cluster.
func formatOf(cluster string) int {
	if clusterid.Hash(cluster) == op.RedisHash {
		return redisSlotsFormat
	}
	return identityFormat
}

// hasWAL reports whether the logs are of the kind wal. Directories that do not
// say their kind were made when there was no other.
func (id Identity) hasWAL() bool { return id.Log == "" || id.Log == LogWAL }

// check refuses what this package would not have written.
func (id Identity) check() error {
	incarnation, err := hex.DecodeString(id.Incarnation)
	switch {
	case id.Format != formatOf(id.Cluster):
		return fmt.Errorf("format is %d", id.Format)
	case id.Node == "":
		return errors.New("node is empty")
	case !id.Log.known() && !id.hasWAL():
		return fmt.Errorf("log is %q", id.Log)
	case err != nil || len(incarnation) != incarnationBytes:
		return fmt.Errorf("incarnation is %q", id.Incarnation)
	case (id.Cluster == "") != (len(id.Members) == 0):
		return errors.New("cluster and members do not go together")
	case id.Cluster != "" && id.Members[id.Node] != id.Incarnation:
		return errors.New("members do not hold this node")
	}
	return nil
}

// readBounded returns a file's content, at most limit bytes of it.
func readBounded(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil {
		return nil, asDamage(fmt.Errorf("read %s: %w", path, err))
	}
	if int64(len(b)) > limit {
		return nil, fmt.Errorf("%s: %w: it has more than %d bytes; %s", filepath.Base(path), ErrDamaged, limit, adviseRestore)
	}
	return b, nil
}
