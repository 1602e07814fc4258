package redisserver

import (
	"os"
	"testing"
)

const (
	fileSettings = "--maxmemory 64mb --maxmemory-policy allkeys-lru --notify-keyspace-events Ex --timeout 300 --slowlog-max-len 7 " +
		"--slowlog-log-slower-than 5 --aclfile users.acl"
	fileUsers = "user default on >old ~* &* +@all\nuser gone on >x\nuser app on >x ~* +@all\n"
)

func (s *site) changeEverything() {
	s.Helper()
	s.expect("AUTH old => OK", "ACL DELUSER gone => (1)", "ACL SETUSER app -get => OK",
		"CONFIG SET requirepass new maxmemory 80000000 maxmemory-policy volatile-ttl notify-keyspace-events Kg => OK",
		"CONFIG SET timeout 400 slowlog-max-len 8 slowlog-log-slower-than 6 => OK", "CONFIG REWRITE => OK", "ACL SAVE => OK")
}

func (s *site) expectClusterChanges() {
	s.Helper()
	s.expect("AUTH old => WRONGPASS", "AUTH gone x => WRONGPASS", "AUTH app x => OK", "GET k => NOPERM", "AUTH new => OK",
		"CONFIG GET maxmemory* => [maxmemory 80000000 maxmemory-policy volatile-ttl]", "CONFIG GET notify* => gK")
}

func TestARestartAppliesOnlyWhatWasEdited(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("users.acl", fileUsers)
	p := s.start(fileSettings).ready()
	s.changeEverything()
	for _, meanwhile := range []func(){
		func() {},
		func() { // an edit that is refused, and taken back
			s.write("users.acl", "user default on typo\n")
			s.start(fileSettings).exits(false, "not supported")
			s.write("users.acl", fileUsers)
		},
		func() { // the last start was one of release 1.2.0
			s.write("ringraft-data/redis-server.json",
				`{"users":["default","gone","app"],"settings":["maxmemory","maxmemory-policy","notify-keyspace-events"],"users_digest":"00"}`)
		},
	} {
		p.stop(os.Kill)
		meanwhile()
		p = s.start(fileSettings).ready().prints("the cluster keeps its own value")
		s.expectClusterChanges()
		s.expect("AUTH new => OK", "CONFIG GET timeout slowlog* => [slowlog-log-slower-than 6 slowlog-max-len 8 timeout 400]")
	}

	p.stop(os.Kill)
	s.write("users.acl", "user default on >old ~* &* +@all\nuser gone on >x\nuser app on >edited ~* +@all\n")
	s.start(fileSettings + " --maxmemory 70000000 --timeout 500").ready()
	s.expect("AUTH gone x => WRONGPASS", "AUTH app edited => OK", "AUTH new => OK",
		"CONFIG GET maxmemory* timeout slowlog-max-len => [maxmemory 70000000 maxmemory-policy volatile-ttl slowlog-max-len 8 timeout 500]")
}

func TestANodeThatJoinsKeepsTheClustersUsersAndSettings(t *testing.T) {
	t.Parallel()
	first := newSite(t)
	peer := first.ports.NextAddress()
	first.env = []string{"RINGRAFT_ID=n1", "RINGRAFT_NATIVE=127.0.0.1:0", "RINGRAFT_PEER=" + peer, "RINGRAFT_INIT=n1=" + peer}
	first.write("users.acl", fileUsers)
	first.start(fileSettings).ready()
	first.changeEverything()

	second := newSite(t)
	second.env = []string{"RINGRAFT_ID=n2", "RINGRAFT_NATIVE=127.0.0.1:0", "RINGRAFT_PEER=127.0.0.1:" + second.ports.Next(), "RINGRAFT_JOIN=" + peer}
	second.write("users.acl", fileUsers)
	for range 2 {
		p := second.start(fileSettings + " --masterauth new").ready()
		first.expectClusterChanges()
		second.expectClusterChanges()
		p.stop(os.Kill)
	}
}

func TestAnEditThatTheClusterHasReplacedIsNotApplied(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("users.acl", fileUsers)
	p := s.start(fileSettings).ready()
	s.expect("AUTH old => OK", "ACL SETUSER app -set => OK", "ACL SETUSER gone +get => OK",
		"CONFIG SET requirepass between maxmemory 70000000 maxmemory-policy noeviction notify-keyspace-events KA => OK")
	s.write("users.acl", "user default on >between ~* &* +@all\nuser gone on >x +get\nuser app on >x ~* +@all -set\n")
	s.expect("AUTH between => OK", "CONFIG SET requirepass old => OK")
	s.changeEverything()
	for range 2 {
		p.stop(os.Kill)
		p = s.start(fileSettings + " --maxmemory 70000000 --maxmemory-policy noeviction --notify-keyspace-events KA").ready()
		s.expect("AUTH between => WRONGPASS")
		s.expectClusterChanges()
	}
}

func TestALoadedEditCanBeTakenBackAtARestart(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("users.acl", fileUsers)
	p := s.start(fileSettings).ready()
	s.write("users.acl", "user default on >new ~* &* +@all\n")
	s.expect("AUTH old => OK", "ACL LOAD => OK")
	p.stop(os.Kill)
	s.write("users.acl", fileUsers)
	s.start(fileSettings).ready()
	s.expect("AUTH new => WRONGPASS", "AUTH old => OK", "AUTH app x => OK")
}
