package server

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// nodeLog collects the log of several nodes.
type nodeLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *nodeLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *nodeLog) find(text string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !strings.Contains(l.text.String(), text) {
		return fmt.Errorf("the log lacks %q", text)
	}
	return nil
}

func newLoggedCluster(t *testing.T, nodes int) (*Local, *nodeLog) {
	log := new(nodeLog)
	return NewLocal(t, LocalConfig{Nodes: nodes, Groups: 1, Logger: slog.New(slog.NewTextHandler(log, nil))}), log
}

func connectTo(t *testing.T, c *Local) *client.Client {
	t.Helper()
	admin, err := client.New(t.Context(), client.Config{Endpoints: c.Endpoints(), RequestTimeout: localPatience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { admin.Close() })
	return admin
}

func TestTheFlagOfTheLocationBecomesASetting(t *testing.T) {
	t.Parallel()
	first, second := t.TempDir(), t.TempDir()
	c, log := newLoggedCluster(t, 3)
	restart := func(node int, flag string) {
		id := c.nodes[node].cfg.ID
		c.Stop(id)
		c.nodes[node].cfg.Archive = flag
		c.Start(id)
	}
	awaitLocation := func(want string) {
		t.Helper()
		for _, n := range c.nodes {
			soon(t, n.node, func() error {
				status := n.node.shard.Status().Archive
				if n.node.Map().Archive.Location != want || status == nil || status.Location != want || status.Newest == 0 {
					return fmt.Errorf("%s has %+v, want a restore point in %s", n.cfg.ID, status, want)
				}
				return nil
			})
		}
	}
	restart(0, first)
	awaitLocation(first)

	restart(1, second)
	soon(t, c.nodes[1].node, func() error { return log.find("n1 was not started with the same --archive") })
	awaitLocation(first)

	restart(0, second)
	restart(2, second)
	awaitLocation(second)
	for _, n := range c.nodes {
		soon(t, n.node, func() error {
			if n.node.settings.last().Archive.Location != second {
				return errors.New("the flag still counts as changed")
			}
			return nil
		})
	}

	if err := direct.Of(connectTo(t, c)).SetConfig(t.Context(), placement.ArchiveSetting, first); err != nil {
		t.Fatal(err)
	}
	awaitLocation(first)
	restart(2, second)
	soon(t, c.nodes[2].node, func() error { return log.find("--archive is not applied") })
	awaitLocation(first)
}

func TestALocationWithASecretIsRefusedAndNeverRepeated(t *testing.T) {
	t.Parallel()
	for name, location := range map[string]string{
		"user and password":     "s3://id:hunter2@bucket/prod",
		"a parameter":           "s3://bucket/prod?secret_key=hunter2",
		"in the endpoint":       "s3://bucket/prod?endpoint=https://id:hunter2%40127.0.0.1",
		"behind the endpoint":   "s3://bucket/prod?endpoint=https://127.0.0.1/?token=hunter2",
		"as the kind of access": "s3://bucket/prod?credentials=hunter2",
		"another scheme":        "https://id:hunter2@127.0.0.1/bucket",
		"no scheme":             "id:hunter2@bucket",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, log := newLoggedCluster(t, 1)
			err := direct.Of(connectTo(t, c)).SetConfig(t.Context(), placement.ArchiveSetting, location)
			if !errors.Is(err, op.ErrRefused) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("got %v, want a refusal without the secret", err)
			}
			if err := log.find("was refused"); err != nil || log.find("hunter2") == nil {
				t.Errorf("the log has the secret, or not the refusal: %v", err)
			}
		})
	}
}

func TestConfigSetCannotChooseTheLocation(t *testing.T) {
	t.Parallel()
	c, _ := newLoggedCluster(t, 1)
	location := filepath.Join(t.TempDir(), "archive")
	for _, step := range []struct{ lines, want string }{
		{"CONFIG SET slowlog-log-slower-than 0", "+OK"},
		{"CONFIG SET archive-keep 1d ARCHIVE " + location, "can't set protected config"},
		{"CONFIG GET archive archive-keep", "archive $4 none $12 archive-keep $2 7d"},
		{"SLOWLOG GET", "ARCHIVE $10 (redacted)"},
	} {
		if err := replies(t, c.Redis()[0], step.lines, step.want); err != nil {
			t.Error(err)
		}
	}
}
