package integration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/fakes3"
	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/internal/transfer/objectstore"
	"github.com/ringraft/ringraft/op"
)

// TestArchiveInS3SurvivesKillsASplitAndOutages, and has only states that the workload's history allows.
func TestArchiveInS3SurvivesKillsASplitAndOutages(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	s3 := fakes3.New(t)
	c := newCluster(t, 3, "--groups", "1", "--archive", s3.URL("prod"))
	for _, n := range c.nodes {
		n.Wrapper = append([]string{"env"}, s3.Env()...)
		n.start()
	}
	c.connect()
	var j journal
	stop := j.run(1, 40*time.Millisecond, func(*rand.Rand) *client.Client { return c.client })
	defer stop()
	awaitWrites := func() {
		enough := j.acknowledged() + 50
		if !comesTrue(patience, func() bool { return j.acknowledged() >= enough }) {
			t.Fatal("writes have stopped")
		}
	}
	awaitPoint := func() {
		eventually(t, "a restore point", func() error {
			_, stored, err := c.client.RestorePoint(t.Context(), op.RestorePoint{Reason: op.PointRequested})
			if !stored {
				return errors.Join(err, errors.New("it is not stored"))
			}
			return nil
		})
	}
	awaitPoint()
	for i, outage := range []fakes3.Mode{fakes3.Down, fakes3.Hanging, fakes3.Full} {
		s3.Set(outage)
		if i == 1 {
			c.commandLine().want(nil, "cluster", "groups", "2")
		}
		leader := c.leader(1)
		leader.kill()
		awaitWrites()
		leader.start()
		c.waitReady()
		s3.Set(fakes3.Up)
		for range 3 {
			awaitPoint()
		}
	}
	stop()
	for _, n := range c.nodes {
		n.kill()
		if strings.Contains(n.WholeLog(), fakes3.SecretKey) {
			t.Errorf("the log of %s has the secret key", n.ID)
		}
	}
	store, err := objectstore.Open(s3.URL("prod"), objectstore.Options{LookupEnv: s3.LookupEnv})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	j.checkArchive(t, store, 50, 2*time.Second) // a pause for a point can last 1.5 s
}

// TestARebuiltClusterRestoresBeforeItServes with its old flags: from S3, encrypted, behind a password, with leaders on all nodes.
func TestARebuiltClusterRestoresBeforeItServes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	s3, identity, key := fakes3.New(t), newIdentity(t), filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 3, "--groups", "3", "--leader-placement", "spread", "--requirepass", "a-long-password",
		"--archive", s3.URL("prod"), "--archive-restore", "--archive-identity", key, "--archive-recipient", identity.Recipient().String())
	// firstReply returns that of the first try that a node does not put off.
	firstReply := func(n *liveNode, command string, args ...any) (reply int) {
		eventually(t, command, func() error {
			conn, err := redis.Dial("tcp", n.RESP, redis.DialPassword("a-long-password"))
			if err != nil {
				return err
			}
			defer conn.Close()
			reply, err = redis.Int(conn.Do(command, args...))
			return err
		})
		return reply
	}
	for life := range 3 {
		for _, n := range c.nodes {
			n.Wrapper = append([]string{"env"}, s3.Env()...)
			n.start()
		}
		for i := range 12 {
			if got := firstReply(c.nodes[i%3], "SETNX", fmt.Sprint("key", i, "/", life), 1); got != 1 {
				t.Fatalf("life %d: SETNX = %d", life, got)
			}
			if got := firstReply(c.nodes[i%3], "EXISTS", fmt.Sprint("key", i, "/0")); got != 1 {
				t.Fatalf("life %d: key %d of the first life is missing", life, i)
			}
		}
		if got := firstReply(c.nodes[0], "DBSIZE"); got != 12*(life+1) {
			t.Fatalf("life %d: got %d keys, want %d", life, got, 12*(life+1))
		}
		for _, n := range c.nodes {
			n.signal(syscall.SIGTERM)
		}
		for _, n := range c.nodes {
			if code := n.wait(); code != 0 {
				t.Fatalf("%s has exit code %d", n.ID, code)
			}
			n.wipe()
		}
	}
}
