// Package redistext has the texts that both bench and migrate exchange with a Redis: a command, and the reply to CLUSTER NODES.
package redistext

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/keyslot"
)

// AppendCommand appends the words of a command as an array of strings.
func AppendCommand(b []byte, words ...[]byte) []byte {
	b = strconv.AppendInt(append(b, '*'), int64(len(words)), 10)
	for _, word := range words {
		b = strconv.AppendInt(append(b, "\r\n$"...), int64(len(word)), 10)
		b = append(append(b, "\r\n"...), word...)
	}
	return append(b, "\r\n"...)
}

// Node is a line of CLUSTER NODES.
type Node struct {
	ID, Address string
	Hostname    string // "" if the node announces none
	Slots       []Range
	Migrating   bool // it migrates or imports a slot
}

// Range has the slots from First to Last.
type Range struct{ First, Last int }

// ParseNode reads a line of CLUSTER NODES. askedHost stands for the IP of a lone node, which does not know its own.
func ParseNode(line, askedHost string) (Node, error) {
	const firstSlotField = 8
	fields := strings.Fields(line)
	if len(fields) < firstSlotField {
		return Node{}, fmt.Errorf("%.80q describes no node", line)
	}
	n := Node{ID: fields[0]}
	n.Address, n.Hostname = parseAddress(fields[1], askedHost)
	for _, field := range fields[firstSlotField:] {
		if strings.HasPrefix(field, "[") {
			n.Migrating = true
			continue
		}
		from, to, _ := strings.Cut(field, "-")
		first, badFirst := strconv.Atoi(from)
		last, badLast := strconv.Atoi(cmp.Or(to, from))
		if badFirst != nil || badLast != nil || first > last || last >= keyslot.Count {
			return n, fmt.Errorf("%.40q is no range of slots", field)
		}
		n.Slots = append(n.Slots, Range{first, last})
	}
	return n, nil
}

// parseAddress reads IP:PORT@BUSPORT[,HOSTNAME[,…]]. An IPv6 address may lack its brackets.
func parseAddress(field, askedHost string) (address, hostname string) {
	address, rest, _ := strings.Cut(field, ",")
	hostname, _, _ = strings.Cut(rest, ",")
	address, _, _ = strings.Cut(address, "@")
	colon := strings.LastIndexByte(address, ':')
	host := strings.Trim(address[:max(colon, 0)], "[]")
	return net.JoinHostPort(cmp.Or(host, askedHost), address[colon+1:]), hostname
}
