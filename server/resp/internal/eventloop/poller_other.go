//go:build !linux

package eventloop

import (
	"errors"
	"syscall"
)

// Supported says whether this system has loops. Without them, every Run fails.
const Supported = false

type poller struct{}

func newPoller() (*poller, error) { return nil, errors.ErrUnsupported }

func (*poller) add(syscall.RawConn) (int, error) { return 0, errors.ErrUnsupported }
func (*poller) remove(syscall.RawConn)           {}
func (*poller) run(func([]event))                {}
func (*poller) close()                           {}
