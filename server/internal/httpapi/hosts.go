package httpapi

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/ringraft/ringraft/server/internal/httpserver"
)

// newHosts returns the given names, and the hosts of the web origins that may use the server.
func newHosts(names, origins []string) httpserver.Names {
	h := slices.Clone(names)
	for _, origin := range origins {
		if u, err := url.Parse(origin); err == nil && u.Host != "" {
			h = append(h, u.Hostname())
		}
	}
	if slices.Contains(origins, "*") {
		h = append(h, "*")
	}
	return h
}

// admitHost refuses a request whose host is not a name of this node.
func (c *call) admitHost() *problem {
	if c.request.Host == c.client.knownHost {
		return nil
	}
	host, ok := c.server.hosts.Admits(c.request.Host, c.client.socket.LocalAddr())
	if ok {
		c.client.knownHost = c.request.Host
		return nil
	}
	return &problem{
		status: http.StatusMisdirectedRequest, kind: "host", field: "Host",
		detail: fmt.Sprintf("this node is not known as %.64q; call it by its address, or add the name to --http-hosts", host),
	}
}
