package roster

import "testing"

func TestAPortIsBlockedIfMostProbesFailAndAnotherIsReached(t *testing.T) {
	t.Parallel()
	fails := func(node string) Probe { return Probe{Node: node, Port: RedisPort, Error: "timeout"} }
	works := func(node string) Probe { return Probe{Node: node, Port: RedisPort} }
	for name, test := range map[string]struct {
		byN2, byN3 []Probe
		blocked    bool // n1
	}{
		"both fail":                   {[]Probe{fails("n1"), works("n3")}, []Probe{fails("n1")}, true},
		"the other never reached it":  {[]Probe{fails("n1"), works("n3")}, nil, true},
		"one path is broken":          {[]Probe{fails("n1"), works("n3")}, []Probe{works("n1")}, false},
		"no node's port is reached":   {[]Probe{fails("n1"), fails("n3")}, []Probe{fails("n1"), fails("n2")}, false},
		"a port of a later release":   {[]Probe{{Node: "n1", Port: 9, Error: "timeout"}, works("n3")}, nil, false},
		"only another port is closed": {[]Probe{{Node: "n1", Port: NativePort, Error: "timeout"}, {Node: "n3", Port: NativePort}}, nil, false},
	} {
		v := View{Members: map[string]Member{"n1": {}, "n2": {}, "n3": {}}}
		v.markBlocked(map[string]*Links{"n2": {Probes: test.byN2}, "n3": {Probes: test.byN3}})
		if serves := v.Members["n1"].Serves(RedisPort); serves == test.blocked {
			t.Errorf("%s: n1 serves: %v", name, serves)
		}
	}
}

func TestANodeRunsOnlyIfSomebodySaysThatItReachesIt(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		byN2    Links
		running bool // n3
	}{
		"n2 reaches it":           {Links{Reached: []string{"n1", "n3"}}, true},
		"n2 has lost it too":      {Links{Reached: []string{"n1"}, Unreached: []string{"n3"}}, false},
		"n2 has not tried it yet": {Links{Reached: []string{"n1"}}, false},
	} {
		v := View{Members: map[string]Member{"n1": {}, "n2": {}, "n3": {Reach: Reach{Down: true}}}}
		v.markCuts("n1", map[string]*Links{"n2": &test.byN2})
		if got := v.Members["n3"].Running; got != test.running {
			t.Errorf("%s: n3 runs: %v", name, got)
		}
	}
}
