// Package alldatabases lets a test name the keys of any database as Go clients do, on a Redis connection in database 0.
package alldatabases

import (
	"errors"
	"slices"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/redis/database"
)

// Do is conn.Do for a command whose first argument is its key, or for MSET, MGET and EXISTS. Those then run key by key.
func Do(conn redis.Conn, name string, args ...any) (any, error) {
	step := map[string]int{"MSET": 2, "MGET": 1, "EXISTS": 1}[name]
	if step == 0 || !slices.ContainsFunc(args, isOfOtherDatabase) {
		return doInDatabase(conn, name, args)
	}
	var values []any
	var count int64
	for one := range slices.Chunk(args, step) {
		reply, err := doInDatabase(conn, name, one)
		if err != nil {
			return nil, err
		}
		switch reply := reply.(type) {
		case []any:
			values = append(values, reply...)
		case int64:
			count += reply
		}
	}
	return map[string]any{"MSET": "OK", "MGET": values, "EXISTS": count}[name], nil
}

func isOfOtherDatabase(arg any) bool {
	key, _ := arg.(string)
	db, _ := database.Split([]byte(key))
	return db != 0
}

func doInDatabase(conn redis.Conn, name string, args []any) (any, error) {
	if len(args) == 0 || !isOfOtherDatabase(args[0]) {
		return conn.Do(name, args...)
	}
	db, key := database.Split([]byte(args[0].(string)))
	if _, err := conn.Do("SELECT", db); err != nil {
		return nil, err
	}
	reply, err := conn.Do(name, append([]any{key}, args[1:]...)...)
	_, back := conn.Do("SELECT", 0)
	return reply, errors.Join(err, back)
}
