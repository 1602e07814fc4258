package redis

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// eventsOf returns the keyspace events that work causes at a key.
func (c *roundsCluster) eventsOf(key string, work func()) string {
	channel := "__keyspace@0__:" + key
	listener := c.connect("n2")
	defer listener.Socket.Close()
	listener.run("SUBSCRIBE " + channel)
	time.Sleep(time.Second)
	work()
	time.Sleep(time.Second)
	c.connect("n2").run("PUBLISH " + channel + " end")
	var events []string
	for {
		message, err := listener.ReadReply()
		if err != nil {
			c.T.Fatal(err)
		}
		event := message.Items[2].Content()
		if event == "end" {
			return strings.Join(events, " ")
		}
		events = append(events, event)
	}
}

// TestSimAKeyExpiresBeforeItIsWrittenAgain, also if no sweep has removed it yet. Otherwise subscribers would take the new key for gone.
func TestSimAKeyExpiresBeforeItIsWrittenAgain(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		writer := c.connect("n1")
		writer.want("OK", "CONFIG SET notify-keyspace-events KA")
		for i, key := range c.keys {
			for _, command := range []string{"set", "sadd"} {
				write := command + " " + key + " 1"
				for _, again := range [][]string{{write}, inMulti("SET "+c.keys[1-i]+" 1", write)} {
					writer.run("DEL " + key)
					time.Sleep(time.Second)
					got := c.eventsOf(key, func() {
						writer.want("1", write, "PEXPIRE "+key+" 20")
						time.Sleep(20 * time.Millisecond)
						writer.run(again...)
					})
					want := command + " expire expired " + command
					if got != want {
						t.Errorf("%q: the events are %q, want %q", again, got, want)
					}
				}
			}
		}
		c.CheckDigests()
	})
}

func TestSimAFlushedKeyIsDeletedBeforeItIsWrittenAgain(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 1, func(t *testing.T, c *roundsCluster) {
		writer := c.connect("n1")
		writer.writeManyKeys()
		writer.want("OK", "CONFIG SET notify-keyspace-events KAn")
		time.Sleep(time.Second)
		key := sweptLast()
		got := c.eventsOf(key, func() {
			writer.want("1", "FLUSHALL", "HSET "+key+" field 1")
		})
		if got != "del new hset" {
			t.Errorf("the events are %q", got)
		}
	})
}

// TestSimTheFirstSubscriberHearsTheRightNames, although the writes in flight at all nodes have none.
func TestSimTheFirstSubscriberHearsTheRightNames(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		c.connect("n1").want("OK", "CONFIG SET notify-keyspace-events EA")
		for round, node := range []string{"n1", "n2", "n3", "n1"} {
			time.Sleep(6 * time.Second) // nodes may ask for the lease again
			stop := c.keepPushing()
			time.Sleep(100*roundTime + time.Duration(round)*roundTime/3)
			listener := c.connect(node)
			listener.run("PSUBSCRIBE __keyevent*")
			for range 50 {
				message, err := listener.ReadReply()
				if err != nil || message.Items[2].Content() != "__keyevent@0__:rpush" {
					t.Errorf("at %s: %q, %v", node, message.Text, err)
					break
				}
			}
			stop()
			listener.Socket.Close()
		}
		c.CheckDigests()
	})
}

// keepPushing sends RPUSH at each node, by itself and in transactions over all groups.
func (c *roundsCluster) keepPushing() (stop func()) {
	var stopped atomic.Bool
	var writers sync.WaitGroup
	for _, node := range []string{"n1", "n2", "n3"} {
		for _, commands := range [][]string{{"RPUSH " + node + " x"}, inMulti(c.each("RPUSH {%s}" + node + " x")...)} {
			writer := c.connect(node)
			writers.Go(func() {
				for !stopped.Load() {
					writer.run(commands...)
				}
			})
		}
	}
	return func() {
		stopped.Store(true)
		writers.Wait()
	}
}
