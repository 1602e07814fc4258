package process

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

	"filippo.io/age"
	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/fakes3"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

// TestArchiveInS3SurvivesKillsASplitAndOutages, and has only states that the workload's history allows.
func TestArchiveInS3SurvivesKillsASplitAndOutages(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	s3 := fakes3.New(t)
	c := livecluster.New(t, 3, "--groups", "1", "--archive", s3.URL("prod"))
	for _, n := range c.Nodes {
		n.Wrapper = append([]string{"env"}, s3.Env()...)
		n.Start()
	}
	c.Connect()
	var j workload.ArchiveJournal
	stop := j.Run(1, 40*time.Millisecond, func(*rand.Rand) *client.Client { return c.Client })
	defer stop()
	awaitWrites := func() {
		enough := j.Acknowledged() + 50
		if !suite.ComesTrue(suite.Timeout, func() bool { return j.Acknowledged() >= enough }) {
			t.Fatal("writes have stopped")
		}
	}
	awaitPoint := func() {
		suite.Eventually(t, "a restore point", func() error {
			_, stored, err := direct.Of(c.Client).RestorePoint(t.Context(), clusterop.RestorePoint{Reason: clusterop.PointRequested})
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
			c.CommandLine().Want(nil, "cluster", "groups", "2")
		}
		leader := c.Leader(1)
		leader.Kill()
		awaitWrites()
		leader.Start()
		c.WaitReady()
		s3.Set(fakes3.Up)
		for range 3 {
			awaitPoint()
		}
	}
	stop()
	for _, n := range c.Nodes {
		n.Kill()
		if strings.Contains(n.WholeLog(), fakes3.SecretKey) {
			t.Errorf("the log of %s has the secret key", n.ID)
		}
	}
	store, err := objectstore.Open(s3.URL("prod"), objectstore.Options{LookupEnv: s3.LookupEnv})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	j.CheckArchive(t, store, 50, 2*time.Second) // a pause for a point can last 1.5 s
}

// TestARebuiltClusterRestoresBeforeItServes with its old flags: from S3, encrypted, behind a password, with leaders on all nodes.
func TestARebuiltClusterRestoresBeforeItServes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	s3, identity, key := fakes3.New(t), newIdentity(t), filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	c := livecluster.New(t, 3, "--groups", "3", "--leader-placement", "spread", "--requirepass", "a-long-password",
		"--archive", s3.URL("prod"), "--archive-restore", "--archive-identity", key, "--archive-recipient", identity.Recipient().String())
	// firstReply returns that of the first try that a node does not put off.
	firstReply := func(n *livecluster.Node, command string, args ...any) (reply int) {
		suite.Eventually(t, command, func() error {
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
		for _, n := range c.Nodes {
			n.Wrapper = append([]string{"env"}, s3.Env()...)
			n.Start()
		}
		for i := range 12 {
			if got := firstReply(c.Nodes[i%3], "SETNX", fmt.Sprint("key", i, "/", life), 1); got != 1 {
				t.Fatalf("life %d: SETNX = %d", life, got)
			}
			if got := firstReply(c.Nodes[i%3], "EXISTS", fmt.Sprint("key", i, "/0")); got != 1 {
				t.Fatalf("life %d: key %d of the first life is missing", life, i)
			}
		}
		if got := firstReply(c.Nodes[0], "DBSIZE"); got != 12*(life+1) {
			t.Fatalf("life %d: got %d keys, want %d", life, got, 12*(life+1))
		}
		for _, n := range c.Nodes {
			n.Signal(syscall.SIGTERM)
		}
		for _, n := range c.Nodes {
			if code := n.Wait(); code != 0 {
				t.Fatalf("%s has exit code %d", n.ID, code)
			}
			n.Wipe()
		}
	}
}

func newIdentity(t *testing.T) *age.X25519Identity {
	//lint:ignore SA1019 archive keygen makes such keys
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return identity
}
