package cluster

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// Localhost is the usual loopback address.
const Localhost = "127.0.0.1"

// FreeAddresses returns different addresses of a host, with ports from the system.
func FreeAddresses(host string, count int) (list []string, err error) {
	for range count {
		l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if err != nil {
			return nil, err
		}
		defer l.Close() // after all are found, so that they differ
		list = append(list, l.Addr().String())
	}
	return list, nil
}

// FreePort returns a port of Localhost from the system, for a server that is never restarted.
func FreePort(t testing.TB) string {
	t.Helper()
	list, err := FreeAddresses(Localhost, 1)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimPrefix(list[0], Localhost+":")
}

// hosts counts the results of OwnHost.
var hosts atomic.Uint32

// OwnHost returns a loopback address that nobody else uses. There, no connection can take the port of a node that is down. It returns
// Localhost if the system has no other.
func OwnHost() string {
	host := fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()>>7&0x7f, 1+os.Getpid()&0x7f, 1+hosts.Add(1)%250)
	if !isFree(host + ":0") {
		return Localhost
	}
	return host
}

// Ports is a block of ports of Localhost. They lie below those that the system gives to connections, so they stay free while a server
// is down.
type Ports struct {
	Base int // the free ports are the 49 after it
	used int
}

const (
	firstPort = 10_000
	blockSize = 50
	blocks    = 320
)

// ReservePorts finds a free block. Until the test ends, a listener on its base keeps the tests of all processes away.
func ReservePorts(t testing.TB) *Ports {
	t.Helper()
	for _, block := range rand.Perm(blocks) {
		p := &Ports{Base: firstPort + block*blockSize}
		guard, err := net.Listen("tcp", p.Address(0))
		if err != nil {
			continue
		}
		if p.areFree() {
			t.Cleanup(func() { guard.Close() })
			return p
		}
		guard.Close()
	}
	t.Fatal("no block of ports is free")
	return nil
}

// Address returns the address at an offset from the base.
func (p *Ports) Address(offset int) string { return fmt.Sprint(Localhost, ":", p.Base+offset) }

// Next returns a port that it has not returned before.
func (p *Ports) Next() string {
	p.used++
	if p.used >= blockSize {
		panic("all ports of the block are used: reserve another")
	}
	return fmt.Sprint(p.Base + p.used)
}

// NextAddress is Next with the host.
func (p *Ports) NextAddress() string { return Localhost + ":" + p.Next() }

func (p *Ports) areFree() bool {
	for offset := 1; offset < blockSize; offset++ {
		if !isFree(p.Address(offset)) {
			return false
		}
	}
	return true
}

func isFree(address string) bool {
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}
