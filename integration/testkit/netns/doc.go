// Package netns gives the processes of a test a network that can fail. It needs Linux, root and iproute2.
//
// The network is a star. Each host is a network namespace with one link to a router, and the test's own namespace has such a link too.
//
//   - The router drops what is cut, silently, one direction at a time (network_linux.go).
//   - Packets from and to a host with a [Fault] pass through this process, which drops and delays them (faults_linux.go). The kernel's
//     netem could do that, but many kernels of CI machines lack it.
//
// Addresses are from 198.18.0.0/16, which is reserved for benchmarks. All of it is removed when the test ends.
package netns
