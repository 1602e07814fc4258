package access

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestLoginsAtAStaleDirectory(t *testing.T) {
	oldText, old := NewSecret()
	newText, next := NewSecret()
	with := func(secrets ...Secret) []Account {
		return []Account{{Name: "app", Secrets: secrets, NoPass: len(secrets) == 0}}
	}
	for name, c := range map[string]struct {
		saved          []Account
		secret         string
		delay          time.Duration // of the current users
		refused, ended bool
	}{
		"a revoked secret waits":          {saved: with(old), secret: oldText, delay: time.Second, refused: true},
		"a new secret waits":              {saved: with(old), secret: newText, delay: time.Second},
		"a revoked secret ends later":     {saved: with(old), secret: oldText, delay: time.Hour, ended: true},
		"a revoked nopass ends later":     {saved: with(), delay: time.Hour, ended: true},
		"a secret that stays valid stays": {saved: with(old, next), secret: newText, delay: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := NewDirectory()
				d.Set(c.saved)
				d.MarkStale(t.Context(), time.Minute)
				time.AfterFunc(c.delay, func() {
					d.Set(with(next))
					d.MarkCurrent()
				})
				u, err := d.LoginFrom(t.Context(), "", "app", c.secret)
				time.Sleep(2 * time.Hour)
				d.Set(with(old)) // a later change ends no login
				if errors.Is(err, ErrLogin) != c.refused || u.Removed() != c.ended {
					t.Errorf("got %v and ended %v, want refused %v and ended %v", err, u.Removed(), c.refused, c.ended)
				}
			})
		})
	}
}
