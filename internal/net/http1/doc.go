// Package http1 is the server's end of an HTTP/1.1 connection. It knows no paths.
//
// The parser is that of net/http. The loop of [http.Server] is left out, because it costs more than a read of the cache: a goroutine, a
// context, several deadlines and a sorted copy of the headers for each request. See docs/decisions/0129-http-connections.md.
//
// One goroutine walks this way for each request:
//
//	AwaitRequest ─▶ ReadRequest ─▶ the request's Body ─▶ AddHeader ─▶ Answer, or BeginStream, Send and EndStream ─▶ Reusable
//
// Invariants:
//
//   - No byte of a body is read as a request. A connection ends if its body is unread, or if a proxy may have seen its end elsewhere.
//   - A head has at most [Config.MaxHead] bytes and [Config.MaxLines] lines. It is refused while it arrives.
//   - Each read has a deadline, except that of [Conn.Watch].
//   - No value of a header can begin another header.
package http1
