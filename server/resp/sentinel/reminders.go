package sentinel

import "time"

// Lettuce's MasterReplica looks at the nodes when it connects, and 5 s after an event. It drops a master that misses its PING then, and
// fails all writes until the next event. So a Sentinel announces a replica to it again, which makes it look once more. Other clients
// get no reminders, because some replace sound connections at each event.

const (
	// lettuceChannel identifies Lettuce. It listens there, although Redis's own channel is +failover-end.
	lettuceChannel = "failover-end"
	// reminderPause is longer than Lettuce's delay and its look.
	reminderPause = 15 * time.Second
	// maxReminders follow a connection's start, and each event.
	maxReminders = 3
)

// reminder returns an event that tells nothing new. There is none without a master and a working replica.
func (v View) reminder(name string) (_ event, found bool) {
	for _, replica := range v.Replicas {
		if v.hasMaster() && !replica.Down {
			return v.eventAbout(name, "+slave", "slave "+replica.Address, replica), true
		}
	}
	return event{}, false
}

func (c *conn) remind() {
	cfg := &c.session.server.cfg
	c.mu.Lock()
	wanted := c.session.subscribed.includes(lettuceChannel)
	c.mu.Unlock()
	if !wanted {
		return
	}
	v := cfg.View()
	for _, name := range cfg.Names {
		if e, found := v.reminder(name); found {
			c.sendEvent(e)
		}
	}
}
