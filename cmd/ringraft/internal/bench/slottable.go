package bench

import (
	"context"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/redistext"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
)

// slotTable has the address of each slot's master.
type slotTable [keyslot.Count]string

// askSlots closes the socket.
func askSlots(ctx context.Context, s *socket) (*slotTable, error) {
	if err := s.connect(ctx); err != nil {
		return nil, err
	}
	defer s.Close()
	if _, err := s.conn.Write(redistext.AppendCommand(nil, []byte("CLUSTER"), []byte("NODES"))); err != nil {
		return nil, err
	}
	head, err := readLine(s.in)
	if err != nil {
		return nil, err
	}
	length, err := strconv.ParseUint(string(head[1:]), 10, 32)
	if err != nil || head[0] != '$' || length > maxBulk {
		return nil, op.Unavailable("the server says %q", head[1:])
	}
	nodes := make([]byte, length)
	if _, err := io.ReadFull(s.in, nodes); err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(s.node) // it was dialed
	return parseNodes(string(nodes), host)
}

// parseNodes reads the reply to CLUSTER NODES. askedHost stands for a host that its node does not know.
func parseNodes(nodes, askedHost string) (*slotTable, error) {
	table := new(slotTable)
	for line := range strings.Lines(strings.TrimSpace(nodes)) {
		node, err := redistext.ParseNode(line, askedHost)
		if err != nil {
			return nil, err
		}
		for _, r := range node.Slots {
			for slot := r.First; slot <= r.Last; slot++ {
				table[slot] = node.Address
			}
		}
	}
	if slot := slices.Index(table[:], ""); slot >= 0 {
		return nil, op.Unavailable("slot %d has no master", slot)
	}
	return table, nil
}
