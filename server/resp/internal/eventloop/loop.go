package eventloop

import (
	"net"
	"sync"

	"github.com/ringraft/ringraft/internal/sys/prefetch"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A loop has two goroutines. One serves the connections that have received bytes, and one those that were woken. So replies leave while
// the next requests are read.

// event is what has happened to a socket.
type event struct {
	fd       int32
	readable bool
	hungUp   bool
}

type loop struct {
	goroutines sync.WaitGroup

	mu     sync.Mutex
	poller *poller // nil until the first loan
	closed bool
	loans  []*Loan // by file descriptor
	woken  []*Loan
	wakeup tasks.Signal // woken is not empty, or the loop is closed
}

// add begins to watch a socket, and returns its file descriptor.
func (l *loop) add(loan *Loan) (fd int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.startLocked(); err != nil {
		return 0, err
	}
	fd, err = l.poller.add(loan.socket)
	if err != nil {
		return 0, err
	}
	if missing := fd + 1 - len(l.loans); missing > 0 {
		l.loans = append(l.loans, make([]*Loan, missing)...)
	}
	l.loans[fd] = loan
	return fd, nil
}

func (l *loop) remove(loan *Loan, fd int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.poller.remove(loan.socket)
	if l.loans[fd] == loan { // otherwise the socket was closed, and a newer one has its number
		l.loans[fd] = nil
	}
}

func (l *loop) startLocked() error {
	switch {
	case l.closed:
		return net.ErrClosed
	case l.poller != nil:
		return nil
	}
	poller, err := newPoller()
	if err != nil {
		return err
	}
	l.poller = poller
	l.wakeup = tasks.NewSignal()
	l.goroutines.Go(func() { l.serveSockets(poller) })
	l.goroutines.Go(l.serveWoken)
	return nil
}

func (l *loop) serveSockets(poller *poller) {
	var loans []*Loan
	poller.run(func(events []event) {
		loans = l.appendLoans(reuse.Empty(loans), events)
		for i, loan := range loans {
			prefetchBehind(loans, i)
			if loan != nil {
				loan.serve(events[i])
			}
		}
		clear(loans)
	})
}

func (l *loop) appendLoans(loans []*Loan, events []event) []*Loan {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		loans = append(loans, l.loans[e.fd])
	}
	return loans
}

// prefetchBehind asks for the memory of the next connections while the i-th is served. With hundreds of them, each has left the processor's
// caches since its last turn.
func prefetchBehind(loans []*Loan, i int) {
	if i+2 < len(loans) {
		prefetch.Value(loans[i+2])
	}
	if i+1 < len(loans) && loans[i+1] != nil {
		loans[i+1].handler.Prefetch()
	}
}

func (l *loop) wake(loan *Loan) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.woken = append(l.woken, loan)
	if len(l.woken) == 1 {
		l.wakeup.Send()
	}
}

func (l *loop) serveWoken() {
	var loans []*Loan
	for closed := false; !closed; {
		<-l.wakeup
		loans, closed = l.takeWoken(reuse.Empty(loans))
		for i, loan := range loans {
			prefetchBehind(loans, i)
			loan.serve(event{})
		}
		clear(loans)
	}
}

func (l *loop) takeWoken(spare []*Loan) (woken []*Loan, closed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	woken = l.woken
	l.woken = spare
	return woken, l.closed
}

func (l *loop) close() {
	l.mu.Lock()
	running := l.poller != nil && !l.closed
	l.closed = true
	l.mu.Unlock()
	if running {
		l.poller.close()
		l.wakeup.Send()
	}
	l.goroutines.Wait()
}
