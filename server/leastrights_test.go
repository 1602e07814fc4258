package server

import "testing"

func TestMonitorsAndBackupJobsNeedNoAdministrator(t *testing.T) {
	t.Parallel()
	n := startReady(t, Config{Groups: 1, Redis: anyPort, RequirePass: "admin"})
	succeed(t, replies(t, n.Redis(), "AUTH admin\nMSET shop:1 a other b", "+OK +OK"))
	const dump = "REPLCONF rdb-only 1\nSYNC"
	for _, test := range []struct{ rules, lines, want string }{
		{"%R~* +sync +replconf", dump, "shop:1"},
		{"~shop:* +sync +replconf", dump, "-NOPERM a dump has all keys"},
		{"~* +sync +replconf db=0", dump, "-NOPERM"},
		{"~* +@read +replconf", dump, "-NOPERM"},
		{"+scan", "SCAN 0", "-NOPERM this user has no key patterns"},
		{"+keys", "KEYS *", "-NOPERM this user has no key patterns"},
		{"%R~shop:* +scan", "SCAN 0 COUNT 1000", "*1 $6 shop:1 "},
		{"+info", "INFO keyspace", "db0:keys=2,"},
	} {
		succeed(t, replies(t, n.Redis(), "AUTH admin\nACL SETUSER job reset on nopass "+test.rules, "+OK +OK"))
		err := replies(t, n.Redis(), "AUTH job x\n"+test.lines, test.want)
		if err != nil {
			t.Errorf("%s: %v", test.rules, err)
		}
	}
}
