package client_test

import (
	"log/slog"
	"net"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport"
)

// script is the only node of a cluster. It answers operations on keys with a function.
type script struct {
	address string
	answer  func(req op.Request, reply op.Replier)
}

// Endpoints returns where clients find the node.
func (s script) Endpoints() []string { return []string{s.address} }

// startScript returns a client of a node that answers with a function; both end with the test.
func startScript(t testing.TB, answer func(req op.Request, reply op.Replier)) *client.Client {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := script{l.Addr().String(), answer}
	node, err := transport.NewServer(transport.ServerConfig{Listener: l, Handler: s, Logger: slog.New(slog.DiscardHandler), DrainTimeout: 1})
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- node.Serve() }()
	t.Cleanup(func() { node.Close(); <-served })
	return connectTo(t, s, client.Config{})
}

func (s script) Serve(req op.Request, reply op.Replier) {
	switch req.Op.Code() {
	case op.CodeHello:
		reply.Reply(op.Result{Detail: op.EncodeDetail(clusterop.Greeting{Cluster: "c", Node: "n1", Epoch: 1})})
	case op.CodeMap:
		m, err := placement.New("c", []placement.Node{{ID: "n1", Native: s.address, Incarnation: "1"}}, 1, 1, placement.Settings{})
		if err != nil {
			panic(err) // it is always the same
		}
		reply.Reply(op.Result{Detail: op.EncodeDetail(m)})
	case op.CodeOpenSession:
		reply.Reply(op.Result{Number: 1})
	default:
		s.answer(req, reply)
	}
}
