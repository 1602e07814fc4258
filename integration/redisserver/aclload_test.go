package redisserver

import (
	"os"
	"testing"
)

func TestACLLoadReplacesTheUsers(t *testing.T) {
	t.Parallel()
	const admin = "user default on >pw ~* &* +@all\n"
	s := newSite(t)
	s.write("users.acl", admin+"user gone on >x\nuser app on >x ~* +@all\n")
	p := s.start("--aclfile users.acl").ready().prints("a short password")
	s.expect("AUTH pw => OK", "ACL SETUSER unsaved on => OK", "ACL SETUSER app off => OK")
	for content, refusal := range map[string]string{admin + "user new on\nuser app typo\n": "users.acl:3: Syntax error"} {
		s.write("users.acl", content)
		s.expect("AUTH pw => OK", "ACL LOAD => "+refusal, "ACL USERS => [app default gone unsaved]")
	}
	s.write("users.acl", admin+"user app on >x ~* +@all\nuser new on >x >y <x ~* +@all db=2\n")
	s.expect("AUTH pw => OK", "ACL LOAD => OK", "ACL USERS => [app default new]", "AUTH app x => OK",
		"AUTH new x => WRONGPASS", "AUTH new y => OK", "ACL LOAD => NOPERM")

	s.expect("AUTH pw => OK", "ACL SETUSER saved on => OK", "ACL SETUSER new off => OK", "ACL DELUSER app => (1)", "ACL SAVE => OK")
	p.stop(os.Kill)
	s.start("--aclfile users.acl").ready()
	s.expect("AUTH pw => OK", "ACL LOAD => OK", "ACL USERS => [default new saved]", "AUTH new y => WRONGPASS")

	s.write("users.acl", "user default on >pw ~* +acl\nuser app on >edited\n")
	s.expect("AUTH pw => OK", "ACL LOAD => OK", "ACL USERS => [app default ringraft-locked saved]")
}
