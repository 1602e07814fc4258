package httpserver

import (
	"net"
	"slices"
	"strings"
)

// Names are the host names by which requests may call a server, besides addresses and localhost. "*" means any.
//
// They protect the server against DNS rebinding. A web page can let its own domain name point to any address, for example
// 127.0.0.1. The browser then lets the page read and write what that address serves. But such a request names the page's
// domain as its host, so it is refused. Requests that name an IP address are safe, since nobody can redirect an address.
type Names []string

// Admits reports whether a request that has arrived at the address local may have this header Host. It returns the host without its port.
// Only HTTP/1.0 allows requests without a host. Browsers do not send them.
func (n Names) Admits(header string, local net.Addr) (host string, ok bool) {
	host = header
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	if host == "" || host == "localhost" || strings.HasSuffix(host, ".localhost") || addressFits(host, local) {
		return host, true
	}
	return host, slices.ContainsFunc(n, func(name string) bool { return name == "*" || strings.EqualFold(name, host) })
}

// addressFits reports whether host is an address by which the request can have reached the server.
// Over loopback, that is a loopback address.
func addressFits(host string, local net.Addr) bool {
	ip := net.ParseIP(host)
	if ip == nil || ip.IsLoopback() {
		return ip != nil
	}
	tcp, ok := local.(*net.TCPAddr)
	return !ok || !tcp.IP.IsLoopback()
}
