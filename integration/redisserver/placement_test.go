package redisserver

import (
	"os"
	"testing"
)

func TestDirectivesSayWhereANodeIsAndWhetherItShouldLead(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("redis.conf", "availability-zone eu-west-1a\nslave-priority 0\n")
	p := s.start("redis.conf").ready()
	s.expect("CONFIG GET availability-zone => eu-west-1a", "INFO server => availability_zone:eu-west-1a", "CONFIG SET availability-zone b => restart",
		"CONFIG GET replica-priority => replica-priority 0", "SET alone leads => OK", "CONFIG SET replica-priority 25 => OK")
	p.stop(os.Kill)

	p = s.start("redis.conf").ready()
	s.expect("CONFIG GET slave-priority => slave-priority 25", "GET alone => leads")
	p.stop(os.Kill)

	p = s.start("redis.conf --replica-priority 7").ready()
	s.expect("CONFIG GET replica-priority => replica-priority 7")
	p.stop(os.Kill)

	s.start("redis.conf --availability-zone a/b").exits(false, "availability-zone")
}
