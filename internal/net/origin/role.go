package origin

import "time"

// This file has the origins of clients that follow the master. They leave a master that is cut off, and the same partition hides their
// close. A master that hands over its role is not cut off, so it forwards their writes.

const (
	// metaGroup's leader is the master that Sentinels name.
	metaGroup = 0
	// noticeTime is how long after the loss of a group a master may still be unaware that it has lost the meta group too.
	noticeTime = 250 * time.Millisecond
	// backlogTime is how long a former leader may still read writes that were sent to it in that role.
	backlogTime = time.Second
)

// Roles is a node. shard.Front documents the method.
type Roles interface {
	Deposed(group uint64) (replaced time.Time, pending bool)
}

// SentinelClient stays at one master for the life of its connection.
type SentinelClient struct {
	Conn  *Conn
	Roles Roles
}

// Check refuses all writes of a connection that is older than the master's successor.
func (c SentinelClient) Check(a Attempt) Verdict {
	verdict := c.Conn.Check(a)
	if verdict != Proceed {
		return verdict
	}
	replaced, pending := c.Roles.Deposed(metaGroup)
	switch {
	case replaced.After(c.Conn.opened):
		return Deposed
	case a.Forwarded && (pending || c.hasJustLost(a.Group)):
		return Wait
	}
	return Proceed
}

func (c SentinelClient) hasJustLost(group uint64) bool {
	replaced, pending := c.Roles.Deposed(group)
	return pending || time.Since(replaced) < noticeTime
}

// ClusterClient sends each command to the leader of its group.
type ClusterClient struct {
	Conn  *Conn
	Roles Roles
}

// Check refuses to forward a write that may have been sent before the leader's successor was known.
func (c ClusterClient) Check(a Attempt) Verdict {
	verdict := c.Conn.Check(a)
	if verdict != Proceed || !a.Forwarded {
		return verdict
	}
	replaced, pending := c.Roles.Deposed(a.Group)
	switch {
	case replaced.After(c.Conn.opened) && c.Conn.lastReadTime().Sub(replaced) < backlogTime:
		return Deposed
	case pending:
		return Wait
	}
	return Proceed
}
