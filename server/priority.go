package server

import (
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// givenPriority returns what ReplicaPriority says of this node. Its id comes before its zone, and that before a plain number.
func (c *Config) givenPriority() (priority int64, given bool, err error) {
	if c.ReplicaPriority == "" {
		return 0, false, nil
	}
	byName := map[string]int64{}
	for item := range strings.SplitSeq(c.ReplicaPriority, ",") {
		name, digits, named := strings.Cut(item, "=")
		if !named {
			name, digits = "", item
		}
		name = strings.TrimSpace(name)
		number, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
		_, repeated := byName[name]
		if err != nil || number < 0 || number > clusterop.MaxPriority || repeated {
			return 0, false, invalid("ReplicaPriority", c.ReplicaPriority,
				"it must be a number from 0 to %d, or a list such as n3=0,zone-a=10 that names each node or zone once", clusterop.MaxPriority)
		}
		byName[name] = number
	}
	for _, name := range []string{c.ID, c.Zone, ""} {
		if priority, given := byName[name]; given {
			return priority, true, nil
		}
	}
	return 0, false, nil
}

func (c *Config) checkPriority() error {
	_, _, err := c.givenPriority()
	return err
}
