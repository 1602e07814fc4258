package migrate

import (
	"errors"
	"fmt"
)

// A source that is a replica can lack writes of its master. It reports a silent link as up for a minute, so only new bytes from the master
// prove that it is current. An idle master sends a PING every ten seconds.

var errMasterSilent = errors.New("it is a replica, and has not heard from its master; check their link, or follow the master")

func (in info) isReplica() bool { return in["master_link_status"] != "" }

// checkLink fails for a replica that knows that it is cut off.
func (in info) checkLink() error {
	if in.isReplica() && in["master_link_status"] != "up" {
		return fmt.Errorf("it is a replica without a link to its master %q; repair the link, or use the master", in["master_host"]+":"+in["master_port"])
	}
	return nil
}

// upstream watches a source from the moment at which the end of the move is requested.
type upstream struct {
	watching bool
	offset   int64 // of the source at that moment
}

// confirm returns nil if the source has all writes up to the request. replication is its present INFO.
func (u *upstream) confirm(replication info, requested bool) error {
	offset := replication.number("master_repl_offset")
	if !u.watching {
		u.offset = offset
	}
	u.watching = requested
	if err := replication.checkLink(); err != nil {
		return err
	}
	if requested && replication.isReplica() && offset == u.offset {
		return errMasterSilent
	}
	return nil
}
