package redisclients

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

func TestAThawedNodeRunsNoAbandonedWrite(t *testing.T) {
	t.Parallel()
	s := startRingraft(t, sentinelMode, false)
	frozen := s.master()
	client := open(t, s.access().connect(patience))
	socket, err := net.Dial("tcp", frozen.redis)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	config := s.admin.tls.Clone()
	config.ServerName = cluster.Localhost
	conn := tls.Client(socket, config)
	_, sendErr := fmt.Fprintf(conn, "AUTH %q\r\n", s.admin.password)
	_, err = io.ReadFull(conn, make([]byte, len("+OK\r\n")))
	if sendErr != nil || err != nil {
		t.Fatal(sendErr, err)
	}
	others := slices.DeleteFunc(slices.Clone(s.nodes), func(n *fleetNode) bool { return n == frozen })
	whileSilent(t, frozen.process.Pid(), func() {
		_, sendErr = io.WriteString(conn, "SET price old\r\n")
		<-time.After(500 * time.Millisecond) // the client's timeout
		sendErr = errors.Join(sendErr, socket.(*net.TCPConn).CloseWrite())
		eventually(t, "another node takes a write", func() error { return s.do(others[0], "SET", "price", "new").Err() })
	})
	reply, _ := io.ReadAll(conn) // the node may reset the connection
	var price string
	eventually(t, "the key is read", func() error { return client.Get(t.Context(), "price").Scan(&price) })
	if sendErr != nil || price != "new" || strings.HasPrefix(string(reply), "+OK") {
		t.Errorf("the key is %q, and the abandoned write got %q, %v", price, reply, sendErr)
	}
}
