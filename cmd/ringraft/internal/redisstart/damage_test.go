package redisstart

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/redisconf"
)

func TestDamagedStateStopsOnlyASingleNode(t *testing.T) {
	cfg := Config{Files: redisconf.Default().Files,
		Data: t.TempDir(), Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
		Users: []redisconf.User{{Name: "app"}}, Settings: map[string]string{"maxmemory": "1gb"},
	}
	err := errors.Join(os.WriteFile(filepath.Join(cfg.Data, stateFile), []byte("{"), 0o600), os.Mkdir(filepath.Join(cfg.Data, "groups"), 0o700))
	if err != nil {
		t.Fatal(err)
	}
	steps, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	saved := steps.settings.state
	if saved.New || len(saved.Settings.edits(cfg.Settings)) > 0 || !steps.UsersMatch([]access.Account{{Name: "app"}}) {
		t.Errorf("a member would overwrite the cluster's values: %+v", saved)
	}
	cfg.Alone = true
	if _, err := New(cfg); !errors.Is(err, errDamaged) {
		t.Errorf("a single node: %v, want %v", err, errDamaged)
	}
}
