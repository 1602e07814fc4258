package node

import (
	"log/slog"
	"net"
	"strings"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/transport/certs"
)

// This file is the flag --address, which gives a node the usual ports of one host.

const (
	peerPort = "7411"
	// noPort is the value of a flag whose port stays closed.
	noPort = "none"
	// defaultData is the data directory of a single node, and of one with --address.
	defaultData = "ringraft-data"
)

// fillFromAddress sets the flags that follow from --address, unless they are given.
func fillFromAddress(f *console.Flags) {
	c := f.CLI
	host := strings.Trim(c.String("address"), "[]")
	if host == "" {
		return
	}
	if _, _, err := net.SplitHostPort(host); err == nil {
		f.Reject(console.Usagef("--address is %q; it must be a host without a port. Flags such as --resp choose other ports", host))
	}
	defaults := map[string]string{"data": defaultData, "bind": host}
	for name, port := range map[string]string{"native": "7401", "peer": peerPort, "http": "7431", "admin": "7441"} {
		defaults[name] = net.JoinHostPort(host, port)
	}
	if !c.IsSet("resp") {
		defaults["port"] = "6379"
	}
	servesRedis := c.String("port") != "0" && c.String("resp") != noPort
	if servesRedis && c.String("resp-mode") != "cluster" {
		defaults["sentinel"] = net.JoinHostPort(host, "26379")
	}
	if c.IsSet("init") || c.IsSet("join") {
		defaults["id"] = ownID(f, host)
	}
	for name, value := range defaults {
		if !c.IsSet(name) {
			_ = c.Set(name, value) // these flags take any text
		}
	}
}

// ownID returns the id in the node's certificate, or else that of the only member of --init at its host, or "".
func ownID(f *console.Flags, host string) string {
	if dir := f.CLI.String("certs"); dir != "" {
		own, err := certs.Open(dir, slog.New(slog.DiscardHandler))
		if err != nil {
			f.Reject(console.Usagef("--certs %s: %w", dir, err))
			return ""
		}
		return own.Name().Node
	}
	var ids []string
	for _, member := range members(f) {
		its, _, _ := net.SplitHostPort(member.Peer) // the node refuses a wrong address
		if its == host {
			ids = append(ids, member.ID)
		}
	}
	if len(ids) != 1 {
		return ""
	}
	return ids[0]
}

// listenAddress returns the address that a flag names, or "" for none.
func listenAddress(f *console.Flags, name string) string {
	if f.CLI.String(name) == noPort {
		return ""
	}
	return f.CLI.String(name)
}

// withPeerPort completes a host with the usual port for other nodes.
func withPeerPort(address string) string {
	host := strings.Trim(address, "[]")
	if host == "" || strings.Contains(host, ":") && net.ParseIP(host) == nil {
		return address
	}
	return net.JoinHostPort(host, peerPort)
}

func joinAddresses(f *console.Flags) []string {
	var addresses []string
	for _, address := range console.SplitList(f.CLI.String("join")) {
		addresses = append(addresses, withPeerPort(address))
	}
	return addresses
}
