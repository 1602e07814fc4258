package redisclients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// No .NET client runs here. This test sends the commands on which StackExchange.Redis depends, and judges the replies as it does.

// soleConnection reports an error when the node closes it. It does not connect again.
func soleConnection(t *testing.T, address string) *redis.Conn {
	client := open(t, redis.NewClient(&redis.Options{Addr: address, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute}))
	return client.Conn()
}

// infoField returns the value of a line of INFO.
func infoField(t *testing.T, c *redis.Conn, section, name string) string {
	t.Helper()
	text, err := c.Info(t.Context(), section).Result()
	_, rest, found := strings.Cut(text, "\n"+name+":")
	if !found {
		t.Fatalf("INFO %s has no %s: %q, %v", section, name, text, err)
	}
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

func TestImitatedStackExchangeRedis(t *testing.T) {
	t.Parallel()
	d := startWithSentinels(t)
	master := d.master(t)

	// StackExchange.Redis connects to each node, and remembers its role.
	replicas := map[string]*redis.Conn{}
	for _, address := range d.addresses() {
		c := soleConnection(t, address)
		if infoField(t, c, "replication", "role") == "slave" {
			replicas[address] = c
		}
	}
	d.kill(t, master)

	var promoted string
	eventually(t, "the Sentinels name another master", func() (err error) {
		promoted, err = namedMaster(t.Context(), slices.Delete(d.sentinels(), master-1, master), nil)
		if promoted == d.address(master) {
			return fmt.Errorf("it is still %s", promoted)
		}
		return err
	})
	if replicas[promoted] == nil {
		t.Fatalf("the new master %q was no replica", promoted)
	}
	eventually(t, "StackExchange.Redis must connect again", func() error {
		if replicas[promoted].Ping(t.Context()).Err() == nil {
			return fmt.Errorf("%s keeps the connection that knows it as a replica", promoted)
		}
		return nil
	})
	c := soleConnection(t, promoted)
	if role := infoField(t, c, "replication", "role"); role != "master" {
		t.Errorf("the new connection finds a %s", role)
	}
	if err := c.Set(t.Context(), "after", "failover", 0).Err(); err != nil {
		t.Error(err)
	}
}
