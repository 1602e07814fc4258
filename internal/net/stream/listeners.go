package stream

import (
	"errors"
	"net"
	"sync"
)

// JoinListeners returns a listener that accepts the connections of all the given ones, and closes them. It has the address of the first.
func JoinListeners(all ...net.Listener) net.Listener {
	return &joinedListener{all: all, results: make(chan acceptResult), closed: make(chan struct{})}
}

type joinedListener struct {
	all       []net.Listener
	results   chan acceptResult // unbuffered, so the caller's pause after an error holds for all listeners
	closed    chan struct{}
	starting  sync.Once // nothing is accepted before the first Accept
	closing   sync.Once
	accepting sync.WaitGroup
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func (j *joinedListener) start() {
	for _, l := range j.all {
		j.accepting.Go(func() { j.forward(l) })
	}
}

func (j *joinedListener) forward(l net.Listener) {
	for {
		conn, err := l.Accept()
		select {
		case j.results <- acceptResult{conn, err}:
		case <-j.closed:
			if err == nil {
				conn.Close()
			}
			return
		}
	}
}

func (j *joinedListener) Accept() (net.Conn, error) {
	j.starting.Do(j.start)
	select {
	case result := <-j.results:
		return result.conn, result.err
	case <-j.closed:
		return nil, net.ErrClosed
	}
}

func (j *joinedListener) Addr() net.Addr { return j.all[0].Addr() }

func (j *joinedListener) Close() (err error) {
	j.closing.Do(func() {
		j.starting.Do(func() {}) // a later Accept starts nothing
		close(j.closed)
		for _, l := range j.all {
			err = errors.Join(err, l.Close())
		}
		j.accepting.Wait()
	})
	return err
}
