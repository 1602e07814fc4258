package server

import "testing"

func TestACLRulesNameTheCommandsOfSentinel(t *testing.T) {
	t.Parallel()
	n, err := New(Config{Groups: 1, Redis: anyPort, Sentinel: anyPort, RequirePass: "admin"})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	soon(t, n, n.shard.Ready)
	for rules, failover := range map[string]string{
		"-@all +auth +sentinel|get-master-addr-by-name +sentinel|replicas": "-NOPERM",
		"~* +@all db=5":                "-NOPERM",
		"+sentinel -sentinel|failover": "-NOPERM",
		"+sentinel -@dangerous":        "-NOPERM",
		"-@all +sentinel|failover":     "-NOGOODSLAVE",
	} {
		if err := replies(t, n.Redis(), "AUTH admin\nACL SETUSER finder reset on nopass "+rules+"\nACL LIST", "+OK +OK *2"); err != nil {
			t.Error(err)
		}
		if err := replies(t, n.Sentinel(), "AUTH finder x\nSENTINEL FAILOVER "+n.cfg.SentinelName, "+OK "+failover); err != nil {
			t.Errorf("%s: %v", rules, err)
		}
	}
	if err := replies(t, n.Redis(), "AUTH admin\nACL SETUSER finder +sentinel|typo", "Unknown command"); err != nil {
		t.Error(err)
	}
}
