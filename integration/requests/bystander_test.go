package requests

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// The keys are in the database of the trials, and Redis has them too.
	bystanderKey = keyPrefix + "bystander"
	turnKey      = keyPrefix + "turn"

	// turns is how often a request is sent in a row.
	turns = 3

	// lockedTooLong is the reply to a write that has waited 5 s for a prefix lock. Whether a lock lasts so long depends on the machine. So
	// the write is repeated, and only the turns decide.
	lockedTooLong = "-TRYAGAIN a transaction has locked the key"
)

// bystander writes rising numbers to one small key, one after the other.
type bystander struct {
	conn *conn
	sent atomic.Int64 // the last number that the node has received
	stop chan struct{}
	done chan error
}

func startBystander(c *conn) *bystander {
	b := &bystander{conn: c, stop: make(chan struct{}), done: make(chan error, 1)}
	go func() { b.done <- b.run() }()
	return b
}

func (b *bystander) run() error {
	for number := int64(1); ; number++ {
		if err := b.conn.send(command{"SET", bystanderKey, strconv.FormatInt(number, 10)}); err != nil {
			return err
		}
		b.sent.Store(number)
		replies, err := b.conn.read(1)
		if err != nil {
			return err
		}
		if isError(replies[0]) && !strings.HasPrefix(replies[0].Line(), lockedTooLong) {
			return errors.New(replies[0].Line())
		}
		if isError(replies[0]) {
			number--
		}
		select {
		case <-b.stop:
			return nil
		case <-time.After(5 * time.Millisecond): // it leaves the processors to the nodes
		}
	}
}

// end returns the error that a write has got.
func (b *bystander) end() error {
	close(b.stop)
	err := <-b.done
	b.conn.close()
	if err != nil {
		return fmt.Errorf("a small write beside it fails: %w", err)
	}
	return nil
}

// checkBystander is property 4. It counts turns: a turn is the request and one commit. A write that a node had received before two
// turns began must be visible after them. So a slow disk or a busy machine changes nothing, since it slows the turns too.
func (tr trial) checkBystander(s shape) (fault, err error) {
	commands, err := tr.commands(s)
	if err != nil {
		return nil, err
	}
	beside, err := tr.rig.dialAs(tr.front, tenantUser, tr.rig.database())
	if err != nil {
		return nil, err
	}
	b := startBystander(beside)
	fault, err = tr.takeTurns(commands, b)
	return errors.Join(fault, b.end()), err
}

func (tr trial) takeTurns(commands []command, b *bystander) (fault, err error) {
	var sentBefore []int64 // for each turn
	for turn := range turns {
		sentBefore = append(sentBefore, b.sent.Load())
		if _, err := tr.send(commands); err != nil {
			return nil, err
		}
		replies, err := tr.rig.ours.pipeline(command{"SET", turnKey, "0"}, command{"GET", bystanderKey})
		if err != nil {
			return nil, err
		}
		visible, err := strconv.ParseInt(replies[1].Content(), 10, 64)
		if err == nil && turn > 0 && visible < sentBefore[turn-1] { // the request may have removed the key
			return errors.New("a small write still waits after two such requests that came later"), nil
		}
	}
	return nil, nil
}
