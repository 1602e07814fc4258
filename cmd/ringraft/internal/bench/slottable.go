package bench

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"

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
	if _, err := s.conn.Write(appendCommand(nil, []byte("CLUSTER"), []byte("NODES"))); err != nil {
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
	const addressField, firstSlotField = 1, 8
	table := new(slotTable)
	for line := range strings.Lines(nodes) {
		fields := strings.Fields(line)
		for i := firstSlotField; i < len(fields); i++ {
			if err := table.assign(fields[i], addressOf(fields[addressField], askedHost)); err != nil {
				return nil, err
			}
		}
	}
	if slot := slices.Index(table[:], ""); slot >= 0 {
		return nil, op.Unavailable("slot %d has no master", slot)
	}
	return table, nil
}

// addressOf reads "host:port@bus". An IPv6 address may lack its brackets.
func addressOf(field, askedHost string) string {
	address, _, _ := strings.Cut(field, "@")
	colon := strings.LastIndexByte(address, ':')
	host := strings.Trim(address[:max(colon, 0)], "[]")
	return net.JoinHostPort(cmp.Or(host, askedHost), address[colon+1:])
}

// assign takes a slot or a range. It skips a migration, which stands in brackets.
func (t *slotTable) assign(slots, master string) error {
	if strings.HasPrefix(slots, "[") {
		return nil
	}
	from, to, _ := strings.Cut(slots, "-")
	first, firstErr := strconv.Atoi(from)
	last, lastErr := strconv.Atoi(cmp.Or(to, from))
	if firstErr != nil || lastErr != nil || last >= len(t) {
		return fmt.Errorf("%q is no range of slots", slots)
	}
	for slot := first; slot <= last; slot++ {
		t[slot] = master
	}
	return nil
}
