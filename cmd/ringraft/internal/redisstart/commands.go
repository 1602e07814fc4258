package redisstart

import (
	"context"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/startup"
)

const (
	maxTries   = 10
	retryPause = 500 * time.Millisecond
)

// run executes a Redis command once the node takes writes. It repeats the command, since an election can make it fail.
func run(ctx context.Context, node startup.Node, name string, args ...any) error {
	for try := 1; ; try++ {
		err := runOnce(ctx, node, name, args)
		if err == nil || isBadRule(err) || needsAdministrator(err) || try == maxTries {
			return err
		}
		waited := tasks.Pause(ctx, retryPause)
		if !waited {
			return ctx.Err()
		}
	}
}

func runOnce(ctx context.Context, node startup.Node, name string, args []any) error {
	if err := node.Ready(ctx); err != nil {
		return err
	}
	socket, err := node.Redis.DialContext(ctx, "", "")
	if err != nil {
		return err
	}
	conn := redis.NewConn(socket, requestTimeout, requestTimeout)
	defer conn.Close()
	_, err = redis.DoContext(conn, ctx, name, args...)
	return err
}

func isBadRule(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "ERR Error in ACL SETUSER modifier")
}

func needsAdministrator(err error) bool {
	return err != nil && strings.Contains(err.Error(), "without an administrator")
}
