// Package portprobe finds out whether a TCP port can be reached, without a connection that its server would see.
//
// A probe sends the first packet of the handshake, waits for the second, and answers with a reset. So the other machine's kernel answers
// it, also for a server that is busy or has no place for a client. The server accepts nothing, so it logs and counts nothing.
//
// The kernel finishes the handshake by itself after 200 ms. If the probing process stands still for that long, the server sees one
// connection that ends at once.
package portprobe
