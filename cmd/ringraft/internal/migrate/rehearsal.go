package migrate

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/bytesize"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/transfer"
)

// Only running a file of commands shows whether it loads, and which keys it makes. So commands that would meet a cluster's own keys run
// in a temporary node inside this process. The resulting keys are then imported like a dump.

const (
	// The temporary node's records may take one part in rehearsalShare of the available memory.
	rehearsalShare = 4
	// assumedMemory is available if the system does not tell, in bytes.
	assumedMemory = 4 << 30
)

// rehearsal is an empty cluster of one node in memory. It listens on loopback ports, and needs a random password.
type rehearsal struct {
	*Cluster
	node      *server.Node
	client    *client.Client
	room      int64 // logical bytes
	heapLimit int64 // Go's soft memory limit before the node started
}

func startRehearsal(ctx context.Context, note func(string)) (*rehearsal, error) {
	login := Server{User: "default", Password: rand.Text()}
	node, err := server.New(server.Config{Groups: 1, Databases: database.Count, Redis: "127.0.0.1:0", RequirePass: login.Password, StopTimeout: time.Second})
	if err != nil {
		return nil, err
	}
	memory := cmp.Or(sizing.Available(os.DirFS("/")), assumedMemory)
	r := &rehearsal{node: node, room: memory / rehearsalShare, heapLimit: debug.SetMemoryLimit(memory / 2)}
	if err := r.connect(ctx, login, note); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

func (r *rehearsal) connect(ctx context.Context, login Server, note func(string)) (err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := r.node.Ready(ctx); err != nil {
		return err
	}
	r.client, err = client.New(ctx, client.Config{
		Endpoints: []string{r.node.Native()}, User: login.User, Secret: login.Password,
		DialTimeout: patience, RequestTimeout: patience, // on a busy machine, hashing the password takes seconds
	})
	if err != nil {
		return err
	}
	if err := direct.Of(r.client).SetConfig(ctx, "max-bytes", fmt.Sprint(r.room)); err != nil {
		return err
	}
	r.Cluster, err = OpenCluster(ctx, r.client, login, note)
	return err
}

// run imports the files.
func (r *rehearsal) run(ctx context.Context, im Import) (Imported, error) {
	progress := func(string) io.Writer { return im.Progress("rehearsing") }
	counts, err := Import{Paths: im.Paths, Progress: progress, rehearsing: true}.Run(ctx, r.Cluster)
	if errors.Is(err, transfer.ErrTooSmall) {
		err = fmt.Errorf("the commands are rehearsed in this machine's memory, and make more than %s of data; import a dump instead, or use an empty cluster",
			bytesize.Format(r.room))
	}
	return counts, err
}

func (r *rehearsal) close() {
	if r.client != nil {
		_ = r.client.Close() // its node ends, too
	}
	_ = r.node.Close() // it has nothing to keep
	debug.SetMemoryLimit(r.heapLimit)
}
