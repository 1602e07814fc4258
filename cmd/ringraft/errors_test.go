package main

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
)

func TestErrorsNameFlagsNotFields(t *testing.T) {
	t.Parallel()
	const node = "server --id n1 --data DIR --native 127.0.0.1:0 --peer 127.0.0.1:0"
	for args, want := range map[string]string{
		node:                                  "ringraft: --init is needed for a new cluster, or --join",
		node + " --log wal":                   "ringraft: --init is needed",
		node + " --init n2=127.0.0.1:0":       "ringraft: --init does not name this node",
		node + " --init n1=":                  "ringraft: --init member n1 has no peer address",
		node + " --replicas 2":                "ringraft: --replicas is 2",
		node + " --join ,":                    "ringraft: --join : it must be HOST:PORT",
		node + " --advertise-resp host:1":     "ringraft: --advertise-resp host:1: the node does not listen for Redis clients: leave it out, or add --resp",
		node + " --client-memory 1MiB":        "ringraft: --client-memory 1048576: it must be at least 64MiB",
		"recover --id n1 --data DIR":          "ringraft: --data is of no cluster yet",
		"get key --endpoints nowhere":         `ringraft: --endpoints "nowhere" is not host:port`,
		"get key --endpoints n1:0 --zone a/b": `ringraft: --zone is "a/b"`,
	} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			line := strings.Fields(strings.ReplaceAll(args, "DIR", t.TempDir()))
			clitest.Invocation{}.Run(t, line...).Check(t, console.ExitUsage, "", want)
		})
	}
}

func TestFailuresHaveTheirExitCodes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		fault proxy.Fault
		args  string
		code  int
	}{
		{"refused", proxy.Fault{Err: op.Invalid("value", "has too many bytes")}, "set k v", console.ExitUsage},
		{"no room", proxy.Fault{Err: &op.Error{Kind: op.KindOutOfMemory, Message: "no room"}}, "set k v", console.ExitFailed},
		{"no leader", proxy.Fault{Err: op.Unavailable("no leader")}, "set k v --timeout 50ms", console.ExitUnavailable},
		{"no leader for a read", proxy.Fault{Err: op.Unavailable("no leader")}, "get k --timeout 50ms", console.ExitUnavailable},
		{"the answer is lost", proxy.Fault{Cut: true}, "incr k --timeout 500ms", console.ExitUnknown},
		{"the deadline passes", proxy.Fault{Mute: true}, "incr k --timeout 500ms", console.ExitUnknown},
		{"all keys fail", proxy.Fault{Err: op.Unavailable("no leader")}, "del k l --timeout 50ms", console.ExitUnavailable},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewShell(t)
			s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
				if op.SpecOf(req.Op.Code()).Class == op.ClassCluster || req.Op.Code() == op.CodeOpenSessionFor {
					return nil
				}
				return &c.fault
			})
			run := s.RunWith
			if c.code == console.ExitUnknown {
				run = s.RunUntilSent
			}
			o := run(t, "", strings.Fields(c.args)...)
			late := c.code == console.ExitUnavailable && o.Code == console.ExitUnknown && strings.Contains(o.Err, "ringraft resolve") // the deadline has met a write on its way
			if o.Code != c.code && !late || o.Err == "" || o.Out != "" {
				t.Errorf("exit code %d, output %q, messages %q; want %d and a message alone", o.Code, o.Out, o.Err, c.code)
			}
		})
	}
}

func TestNoServerIsUnavailable(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"get k", "set k v", "scan", "cluster members", "bench", "export"} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			typed := append(strings.Fields(args), "--endpoints", "127.0.0.1:1", "--timeout", "200ms")
			clitest.Invocation{}.Run(t, typed...).Check(t, console.ExitUnavailable, "", "127.0.0.1:1")
		})
	}
}

func TestBadFlagsNameThemselves(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ args, message string }{
		{"get", "takes KEY"},
		{"get a b", "takes KEY"},
		{"get k -o yaml", "--output"},
		{"get k --read stale", "--read"},
		{"get k --timeout 0s", "--timeout"},
		{"get k --timeout soon", "timeout"},
		{"get k --endpoints ,", "--endpoints"},
		{"get k --key-base64", "base64"},
		{"set k", "the value is missing"},
		{"set k v --value-file f", "--value-file"},
		{"set k v --ttl 0s", "--ttl"},
		{"set k v --ttl=-1s", "--ttl"},
		{"set k v --ttl 100us", "--ttl"},
		{"set k v --ttl 1ms500us", "--ttl"},
		{"set k v --ttl 9999999h", "--ttl"},
		{"set k v --ttl forever", "--ttl"},
		{"set k v --ttl 1s --keep-ttl", "--keep-ttl"},
		{"set k v --if-absent --if-present", "--if-present"},
		{"set k v --if-version 1 --if-value v", "--if-value"},
		{"set k v --if-version 0", "--if-version"},
		{"set k v --if-version 01", "--if-version"},
		{"set k v --if-version=-1", "--if-version"},
		{"set k v --if-version=+1", "--if-version"},
		{"set k v --show", "--show"},
		{"del k l --if-absent", "one KEY"},
		{"incr k --clamp", "--clamp"},
		{"incr k --at-least 1.5", "--at-least"},
		{"incr k --at-most 01", "--at-most"},
		{"incr k 01", "N is"},
		{"incr k +1", "N is"},
		{"get k --read bounded=0s", "--read"},
		{"get k --read session", "--session-token"},
		{"txn a b", "takes"},
		{"set k v --ttl 9999999h", "2562047h"},
		{"expire k 0s", "TIME"},
		{"expire k -5s", "TIME is -5s"},
		{"expire k never-ever", "between 1ms and 2562047h"},
		{"export all", `takes flags only, got "all"`},
		{"incr k 1.5", "N is"},
		{"incr k 9223372036854775808", "N is"},
		{"scan --limit -1", "--limit"},
		{"import f --skip -1", "--skip"},
		{"reconcile pay/", "--with"},
		{"reconcile pay/ --with f --format xml", "--format"},
		{"reconcile pay/ --with f.csv --separator ab", "--separator"},
		{"reconcile pay/ --with f.csv --fields a,,b", "--fields"},
		{"reconcile pay/ --with f.csv --fields a --keys-only", "--keys-only"},
		{"cluster transfer two", "GROUP"},
		{"completion tcsh", "tcsh"},
		{"bench --op push", "--op"},
		{"bench --clients 0", "--clients"},
		{"bench --clients 1000 --pipeline 1000", "--pipeline"},
		{"bench --value-size 999999999", "--value-size"},
		{"bench --duration 0s", "--duration"},
		{"dev --nodes 0", "--nodes"},
		{"dev --groups 9999", "--groups"},
		{"dev --replicas 2", "--replicas"},
		{"dev --base-port 65535", "--base-port"},
	} {
		t.Run(c.args, func(t *testing.T) {
			t.Parallel()
			clitest.Invocation{}.Run(t, strings.Fields(c.args)...).Check(t, console.ExitUsage, "", c.message)
		})
	}
}

func TestEnvironmentIsOutweighedByFlags(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	endpoints := s.Env["RINGRAFT_ENDPOINTS"]
	broken := clitest.Invocation{Env: map[string]string{"RINGRAFT_ENDPOINTS": "127.0.0.1:1"}}
	broken.Run(t, "set", "k", "v", "--endpoints", endpoints).Check(t, console.ExitDone, "version 1\n", "")
	broken.Run(t, "get", "k", "--timeout", "200ms").Check(t, console.ExitUnavailable, "", "127.0.0.1:1")
	clitest.Invocation{Env: map[string]string{"RINGRAFT_TIMEOUT": "soon"}}.Run(t, "get", "k").
		Check(t, console.ExitUsage, "", "RINGRAFT_TIMEOUT")
}
