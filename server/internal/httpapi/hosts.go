package httpapi

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/ringraft/ringraft/server/internal/httpserver"
)

// hosts are the names by which requests may call the node. See [httpserver.Names].
type hosts httpserver.Names

// newHosts returns the given names, and the hosts of the web origins that may use the server.
func newHosts(names, origins []string) hosts {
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

// admit refuses a request whose host is not a name of this node.
func (h hosts) admit(r *http.Request) *problem {
	host, ok := httpserver.Names(h).Admits(r)
	if ok {
		return nil
	}
	return &problem{
		status: http.StatusMisdirectedRequest, kind: "host", field: "Host",
		detail: fmt.Sprintf("this node is not known as %.64q; call it by its address, or add the name to --http-hosts", host),
	}
}
