package cache_test

import (
	"context"
	"log"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

type User struct{ ID int }

type database struct{}

func (database) User(_ context.Context, id int) (User, error) { return User{id}, nil }

func TestTheCodeOfTheREADMERuns(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	cluster := server.NewLocal(t, server.LocalConfig{})
	var db database

	c, err := client.New(ctx, client.Config{Endpoints: cluster.Endpoints()})
	if err != nil {
		log.Fatal(err)
	}
	users, err := cache.New[User](ctx, c, cache.Config{Prefix: "user:", TTL: time.Hour})
	if err != nil {
		log.Fatal(err)
	}
	u, err := users.Get(ctx, "42", func(ctx context.Context) (User, error) { return db.User(ctx, 42) })

	defer c.Close()
	defer users.Close()
	if u.ID != 42 || err != nil {
		t.Errorf("got %v, %v", u, err)
	}
	readme := must[[]byte](t)(os.ReadFile("../README.md"))
	shown := regexp.MustCompile("(?s)```go\n(.*?)```").FindSubmatch(readme)[1]
	run := strings.NewReplacer("\n\t", "\n", "cluster.Endpoints()", `[]string{"127.0.0.1:7401"}`).Replace(string(must[[]byte](t)(os.ReadFile("readme_test.go"))))
	if !strings.Contains(run, string(shown)) {
		t.Errorf("this test does not run the code of the README:\n%s", shown)
	}
}
