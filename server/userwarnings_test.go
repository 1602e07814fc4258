package server

import "testing"

func TestRightsByAccidentAreLogged(t *testing.T) {
	t.Parallel()
	const set = "\nACL SETUSER shop "
	for rules, warning := range map[string]string{
		"on ~* &shop:* +@all db=5":                              "",
		"on ~* &* +@all db=5":                                   "",
		"on ~* &shop:* +@all db=15":                             "has database 15",
		"on ~* &shop:* +@all -select +select|15":                "has database 15",
		"on ~* +@all db=5":                                      "",
		"on ~shop:* +@all":                                      "",
		"on ~* &shop:* +@all -select +select|5" + set + "+@all": "is no longer limited to its databases",
		"on ~* &shop:* +@read" + set + "reset on ~* +@read":     "",
		"on ~* &shop:* +@all" + set + "&*":                      "is no longer limited to its channels",
	} {
		c, log := newLoggedCluster(t, 1)
		if err := replies(t, c.Redis()[0], "CONFIG SET requirepass a-long-password"+set+rules, "+OK +OK +OK"); err != nil {
			t.Fatal(err)
		}
		warned := log.find(`"a user `+warning) == nil
		if warned != (warning != "") {
			t.Errorf("%q: warned is %v, want the warning %q", rules, warned, warning)
		}
	}
}
