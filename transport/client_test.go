package transport

import (
	"errors"
	"net"
	"net/netip"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
)

// TestClientsAreToldFromNodes: the handler never sees a client's operation on a record of the
// nodes' own, and learns whose a session is, whatever the client says.
func TestClientsAreToldFromNodes(t *testing.T) {
	t.Parallel()
	h := &looker{}
	var opened op.Command
	_, addr := serveTCP(t, ServerConfig{Handler: struct {
		Handler
		op.Looker
	}{handlerFunc(func(req op.Request, reply op.Replier) {
		h.Serve(req, reply)
		sent, err := opcodec.DecodeRequest(req.AppendTo(nil)) // as it goes into the log
		if err != nil {
			t.Error(err)
		}
		opened = sent.Command()
	}), h}})
	c := dialConn(t, addr, ConnConfig{})
	key := op.AttachedKey(7, op.AnswerKind, []byte("answer"))
	for _, o := range []op.Op{op.Get{Key: key}, op.Set{Key: key}, op.Delete{Key: key}} {
		if res, err := c.Do(t.Context(), &op.Request{Op: o}); err != nil || !errors.Is(res.Err, op.ErrRefused) {
			t.Errorf("%s: %+v, %v; want it refused", o.Code(), res, err)
		}
	}
	if n := h.looked.Load() + h.served.Load(); n != 0 {
		t.Errorf("%d operations on a record of the nodes reached the handler", n)
	}
	want := op.OpenSession{TTL: op.MinSessionTTL, Owner: op.OwnerAt("127.0.0.1")}
	for _, owner := range []uint64{0, op.OwnerNode, 99} {
		if _, err := c.Do(t.Context(), &op.Request{Op: op.OpenSession{TTL: op.MinSessionTTL, Owner: owner}}); err != nil || opened.Op != want {
			t.Errorf("%+v, %v; want %+v", opened.Op, err, want)
		}
	}
}

// TestAClientThatReconnectsIsTheSame, whatever port and host of its network it takes.
func TestAClientThatReconnectsIsTheSame(t *testing.T) {
	t.Parallel()
	owner := func(at string) uint64 { return ownerAt(net.TCPAddrFromAddrPort(netip.MustParseAddrPort(at))) }
	for _, same := range [][2]string{
		{"10.0.0.1:7", "10.0.0.1:8"}, {"10.0.0.1:7", "[::ffff:10.0.0.1]:7"}, {"[2001:db8::1]:7", "[2001:db8::2:3:4:5]:9"}, {"[fe80::1%eth0]:7", "[fe80::1%eth1]:7"},
	} {
		if owner(same[0]) != owner(same[1]) {
			t.Errorf("%s and %s are two clients", same[0], same[1])
		}
	}
	for _, other := range [][2]string{{"10.0.0.1:7", "10.0.0.2:7"}, {"[2001:db8::1]:7", "[2001:db8:0:1::1]:7"}} {
		if owner(other[0]) == owner(other[1]) {
			t.Errorf("%s and %s are one client", other[0], other[1])
		}
	}
}
