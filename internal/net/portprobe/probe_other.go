//go:build !linux

package portprobe

import (
	"context"
	"errors"
)

// Probe always fails, since only Linux can leave a handshake unfinished.
func Probe(context.Context, string) (answered string, err error) { return "", errors.ErrUnsupported }
