package portrange

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/placement"
)

// Addresses returns one address for each port of HOST:FIRST-LAST. It returns any other address unchecked.
func Addresses(text string) (addresses []string, err error) {
	host, ports, _ := net.SplitHostPort(text) // no ports after an error
	from, to, hasDash := strings.Cut(ports, "-")
	first, err := strconv.Atoi(from)
	if !hasDash || err != nil {
		return []string{text}, nil
	}
	last, err := strconv.Atoi(to)
	if err != nil || first < 1 || last < first || last > 65535 {
		return nil, errors.New("a range must be HOST:FIRST-LAST, with ascending ports between 1 and 65535")
	}
	if last-first >= placement.MaxGroups {
		return nil, fmt.Errorf("a range may have %d ports, one for each group", placement.MaxGroups)
	}
	for port := first; port <= last; port++ {
		addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return addresses, nil
}
