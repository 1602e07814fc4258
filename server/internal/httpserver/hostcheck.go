package httpserver

import (
	"net"
	"net/http"
	"slices"
	"strings"
)

// Names are the host names by which requests may call a server, besides addresses and localhost. "*" means any.
//
// They protect the server against DNS rebinding. A web page can let its own domain name point to any address, for example
// 127.0.0.1. The browser then lets the page read and write what that address serves. But such a request names the page's
// domain as its host, so it is refused. Requests that name an IP address are safe, since nobody can redirect an address.
type Names []string

// Admits reports whether a request may call the server as it does, and returns the host that it names. Only HTTP/1.0 allows
// requests without a host. Browsers do not send them.
func (n Names) Admits(r *http.Request) (host string, ok bool) {
	host = r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	if host == "" || host == "localhost" || strings.HasSuffix(host, ".localhost") || addressFits(host, r) {
		return host, true
	}
	return host, slices.ContainsFunc(n, func(name string) bool { return name == "*" || strings.EqualFold(name, host) })
}

// addressFits reports whether host is an address by which the request can have reached the server.
// Over loopback, that is a loopback address.
func addressFits(host string, r *http.Request) bool {
	ip := net.ParseIP(host)
	if ip == nil || ip.IsLoopback() {
		return ip != nil
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return !ok || !local.IP.IsLoopback()
}
