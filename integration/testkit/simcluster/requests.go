package simcluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	callerpkg "github.com/ringraft/ringraft/transport/caller"
)

// ReplyChan receives a copy of each result.
type ReplyChan chan op.Result

func (r ReplyChan) Reply(res op.Result) {
	// The reply must not keep what the result refers to.
	b := res.AppendTo(nil)
	own, err := op.DecodeResult(b)
	if err != nil {
		panic(err)
	}
	r <- own
}

// At asks one node.
func (c *Cluster) At(id string, o op.Op, level op.Level) op.Result {
	return c.Ask(id, op.Request{Op: o, Level: level})
}

// Ask sends one node a request.
func (c *Cluster) Ask(id string, req op.Request) op.Result {
	return c.Nodes[id].Ask(req)
}

func (s *Node) Ask(req op.Request) op.Result {
	node := s.Running()
	if node == nil {
		return op.Fail(op.Unavailable("%s is down", s.ID))
	}
	reply := make(ReplyChan, 1)
	req.Raw = op.AppendCommand(nil, req.Command())
	serveOrLookUp(node, req, reply)
	return <-reply
}

// Try asks the nodes in turn until one answers; a write whose outcome is unknown is
// not repeated.
func (c *Cluster) Try(o op.Op, level op.Level) (op.Result, error) {
	var last *op.Error
	for _, m := range c.Init {
		res := c.At(m.ID, o, level)
		if res.Err == nil {
			return res, nil
		}
		last = res.Err
		if !errors.Is(res.Err, op.ErrUnavailable) {
			break
		}
	}
	return op.Result{}, last
}

// Do repeats try for up to 30 s while nothing happened.
func (c *Cluster) Do(o op.Op, level op.Level) op.Result {
	c.T.Helper()
	deadline := time.Now().Add(30 * time.Second)
	for {
		res, err := c.Try(o, level)
		if err == nil {
			return res
		}
		if !errors.Is(err, op.ErrUnavailable) || time.Now().After(deadline) {
			c.T.Fatalf("%s: %v", o.Code(), err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// DoAmong asks the nodes in turn, for up to 30 s, until one has done o.
func (c *Cluster) DoAmong(ids []string, o op.Op, level op.Level) op.Result {
	c.T.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		var res op.Result
		for _, id := range ids {
			res = c.At(id, o, level)
			if res.Err == nil {
				return res
			}
		}
		if !errors.Is(res.Err, op.ErrUnavailable) || time.Now().After(deadline) {
			c.T.Fatalf("%s at %v: %v", o.Code(), ids, res.Err)
		}
	}
}

// WantValues fails the test unless every node holds the values, by itself and in a scan.
func (c *Cluster) WantValues(want map[string][]byte) {
	c.T.Helper()
	for _, m := range c.Init {
		for key, value := range want {
			if res := c.At(m.ID, op.Get{Key: []byte(key)}, op.Local); !bytes.Equal(res.Value, value) {
				c.T.Fatalf("%s: %.30s… has %d bytes (%v), want %d", m.ID, key, len(res.Value), res.Err, len(value))
			}
		}
		slot, found := testhash.Hash().SlotOf([]byte("{limits}")), 0
		for cursor := op.ScanCursor(slot, nil); len(cursor) > 0; {
			res := c.At(m.ID, op.Scan{Cursor: cursor, Last: slot, Limit: op.MaxKeys, Values: true}, op.Local)
			if n := len(res.AppendTo(nil)); res.Err != nil || n > op.MaxMessage {
				c.T.Fatalf("%s: a page of %d bytes, %v", m.ID, n, res.Err)
			}
			for _, item := range res.Items {
				if value, ok := want[string(item.Key)]; ok && bytes.Equal(item.Value, value) {
					found++
				}
			}
			cursor = res.Next
		}
		if found != len(want) {
			c.T.Errorf("%s: a scan found %d of %d values", m.ID, found, len(want))
		}
	}
}

// ReadFromTheStart reads from a node that has just been started until it answers, and
// fails the test if the first answer is not the value.
func (c *Cluster) ReadFromTheStart(id string, key []byte, value string) {
	c.T.Helper()
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		res := c.At(id, op.Get{Key: key}, op.Local)
		switch {
		case res.Err == nil && string(res.Value) != value:
			c.T.Fatalf("%s answers %q, found %v; want %q", id, res.Value, res.Found, value)
		case res.Err == nil:
			return
		case !errors.Is(res.Err, op.ErrUnavailable):
			c.T.Fatal(res.Err)
		}
	}
	c.T.Errorf("%s answers nothing", id)
}

// FillLog writes n entries to the group of prefix, at a hundred keys, and leaves time
// for a snapshot.
func (c *Cluster) FillLog(prefix string, n int) {
	c.T.Helper()
	for i := range n {
		c.Do(op.Set{Key: fmt.Appendf(nil, "%s%d", prefix, i%100), Value: fmt.Append(nil, i)}, op.Local)
	}
	time.Sleep(2 * time.Minute)
}

// WriteAnywhere asks one random node to write and reports whether it said done.
func (c *Cluster) WriteAnywhere(random *rand.Rand, key string, i int) bool {
	id := c.Init[random.IntN(len(c.Init))].ID
	res := c.At(id, op.Set{Key: []byte(key), Value: fmt.Append(nil, i)}, op.Local)
	return res.Err == nil
}

func (c *Cluster) WriteKeys(n int) {
	c.T.Helper()
	for i := range n {
		c.Do(op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: fmt.Append(nil, i)}, op.Local)
	}
}

func (c *Cluster) CheckKeys(n int) {
	c.T.Helper()
	for i := range n {
		if res := c.Do(op.Get{Key: fmt.Appendf(nil, "k%d", i)}, op.Linearizable); string(res.Value) != fmt.Sprint(i) {
			c.T.Errorf("k%d = %q, want %d", i, res.Value, i)
		}
	}
}

// Through lets a node serve a request wherever that can be done, for up to patience.
func (c *Cluster) Through(id string, o op.Op, level op.Level, patience time.Duration) op.Result {
	s := c.Nodes[id]
	if s.Node == nil {
		return op.Fail(op.Unavailable("%s is down", id))
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return s.Caller.Do(ctx, o, callerpkg.Options{Level: level})
}

// Get reads key at one node.
func (c *Cluster) Get(id string, key []byte, level op.Level, bound uint64) op.Result {
	return c.Ask(id, op.Request{Op: op.Get{Key: key}, Level: level, Bound: bound})
}

// From returns a client within a node, or nil while the node is stopped.
func (c *Cluster) From(id string) *client.Client {
	if inside := c.Nodes[id].Inside.Load(); inside != nil {
		return direct.Within(inside, new(callerpkg.Seen), access.System)
	}
	return nil
}

// FromAny returns a client within any node, or nil if that is stopped.
func (c *Cluster) FromAny(random *rand.Rand) *client.Client {
	return c.From(c.Init[random.IntN(len(c.Init))].ID)
}

// TxnIDs gives each transaction of a simulation its own id.
type TxnIDs struct{ last uint64 }

func (ids *TxnIDs) Next() []byte {
	ids.last++
	return binary.BigEndian.AppendUint64(make([]byte, 8), ids.last)
}
