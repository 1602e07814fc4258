package resp

import (
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
)

// leak sends commands on a new connection, and never closes it. The result reports whether it is still open.
func leak(t *testing.T, l *pipes, commands string) (isOpen func() bool) {
	conn := l.dial()
	t.Cleanup(func() { conn.Close() })
	var ended atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		ended.Store(true)
	}()
	_, _ = io.WriteString(conn, commands+"\r\n") // it may be refused
	synctest.Wait()
	return func() bool { return !ended.Load() }
}

func TestWaitingClientsAreNeverIdle(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := newPipes()
		waits := []string{"HELLO 3", "CLIENT TRACKING ON REDIRECT 1", "HELLO 3\r\nCLIENT TRACKING ON", "SUBSCRIBE news", "BLPOP jobs 0"}
		places := stream.NewPlaces(len(waits), slog.New(slog.DiscardHandler))
		startServer(t, ServerConfig{Node: newTestNode(t), Listener: l, Settings: idleSeconds(1), Places: places})
		clients := map[string]func() bool{}
		for _, commands := range waits {
			clients[commands] = leak(t, l, commands)
		}
		time.Sleep(2 * time.Minute)
		admitted := leak(t, l, "PING")
		if admitted() {
			t.Error("a connection beyond maxclients is open")
		}
		for commands, isOpen := range clients {
			if !isOpen() {
				t.Errorf("the connection was closed after %q", commands)
			}
		}
	})
}

func TestALeakLeavesPlacesForOtherUsers(t *testing.T) {
	t.Parallel()
	secret, kept := access.NewSecret()
	secrets := []access.Secret{kept}
	old, _ := access.NewSecret()
	for name, test := range map[string]struct {
		leaked string
		noPass bool
		wait   time.Duration
	}{
		"over the user's limit": {leaked: "AUTH " + secret},
		"with HELLO":            {leaked: "HELLO 3 AUTH default " + secret},
		"without a password":    {leaked: "PING", noPass: true},
		"with an old password":  {leaked: "AUTH " + old, wait: 2 * stream.LoginTime},
		"without a command":     {wait: 2 * stream.LoginTime},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				users := access.NewDirectory()
				users.Set([]access.Account{
					{Name: "default", Secrets: secrets, NoPass: test.noPass, Limits: access.Limits{Conns: 2}},
					{Name: "shop", Secrets: secrets},
				})
				l := newPipes()
				places := stream.NewPlaces(5, slog.New(slog.DiscardHandler))
				startServer(t, ServerConfig{Node: &standIn{}, Listener: l, Users: users, Places: places, Memory: budget.New(64 << 20)})
				earlier := leak(t, l, "AUTH shop "+secret)
				for range 10 {
					leak(t, l, test.leaked)
				}
				time.Sleep(test.wait)
				later := leak(t, l, "AUTH shop "+secret+"\r\nPING")
				if !earlier() || !later() {
					t.Errorf("another user's connection from before the leak is open: %v; one from after it: %v", earlier(), later())
				}
			})
		})
	}
}
