package httpapi

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// TestNoRequestIsSmuggled: a proxy in front may see the end of a request elsewhere than the
// node does. What the proxy takes for the body must not become a request of its own. Each row
// is a head that two programs could read in two ways, and what the client is told.
func TestNoRequestIsSmuggled(t *testing.T) {
	t.Parallel()
	const hidden = "PUT /smuggled HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\nyes"
	const end = "0\r\n\r\n" // of a chunked body
	length := fmt.Sprintf("Content-Length: %d\r\n", len(end+hidden))
	for name, test := range map[string]struct {
		head, body string
		status     int
	}{
		"length and chunks":                     {"PUT /a HTTP/1.1\r\n" + length + "Transfer-Encoding: chunked\r\n", end, 201},
		"chunks and length":                     {"PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n" + length, end, 201},
		"chunks of a method that takes none":    {"GET /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n" + length, end, 404},
		"chunks for the server as a whole":      {"OPTIONS * HTTP/1.1\r\nTransfer-Encoding: chunked\r\n" + length, end, 204},
		"chunks of a request that is refused":   {"PUT /-/nothing HTTP/1.1\r\nTransfer-Encoding: chunked\r\n" + length, end, 404},
		"chunks in HTTP/1.0":                    {"PUT /a HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n", "", 201},
		"chunks and no length in HTTP/1.0":      {"GET /a HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n", "", 404},
		"two lengths":                           {"PUT /a HTTP/1.1\r\nContent-Length: 0\r\n" + length, "", 400},
		"a list of lengths":                     {"PUT /a HTTP/1.1\r\nContent-Length: 0, 0\r\n", "", 400},
		"a length with a sign":                  {"PUT /a HTTP/1.1\r\nContent-Length: +0\r\n", "", 400},
		"a negative length":                     {"PUT /a HTTP/1.1\r\nContent-Length: -1\r\n", "", 400},
		"an empty length":                       {"PUT /a HTTP/1.1\r\nContent-Length: \r\n", "", 400},
		"a length beyond all numbers":           {"PUT /a HTTP/1.1\r\nContent-Length: 18446744073709551616\r\n", "", 400},
		"a space before the colon":              {"PUT /a HTTP/1.1\r\nContent-Length : 0\r\n" + length, "", 400},
		"a length in a folded line":             {"PUT /a HTTP/1.1\r\nContent-Length: 0\r\n 5\r\n", "", 400},
		"a folded line before all headers":      {"PUT /a HTTP/1.1\r\n X: y\r\n", "", 400},
		"two encodings":                         {"PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n", end, 501},
		"a list of encodings":                   {"PUT /a HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n", end, 501},
		"an unknown encoding":                   {"PUT /a HTTP/1.1\r\nTransfer-Encoding: xchunked\r\n", end, 501},
		"an encoding with a control character":  {"PUT /a HTTP/1.1\r\nTransfer-Encoding: \x0bchunked\r\n", end, 400},
		"a chunk's size with a bare line feed":  {"PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n", "0\n\r\n", 400},
		"a chunk's size that is no number":      {"PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n", "0x0\r\n\r\n", 400},
		"a carriage return amid a header":       {"PUT /a HTTP/1.1\r\nX: a\rContent-Length: 5\r\n", "", 400},
		"a zero byte in a header":               {"PUT /a HTTP/1.1\r\nX: a\x00\r\n", "", 400},
		"two hosts":                             {"PUT /a HTTP/1.1\r\nHost: localhost\r\n", "", 400},
		"a version that does not exist":         {"PUT /a HTTP/1.2\r\nTransfer-Encoding: chunked\r\n" + length, end, 201},
		"an upgrade to a protocol there is not": {"PUT /a HTTP/1.1\r\nUpgrade: h2c\r\nConnection: Upgrade\r\nTransfer-Encoding: chunked\r\n" + length, end, 201},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startFront(t, Config{})
			c := f.dial()
			// The server may close before it has all.
			_, _ = io.WriteString(c.conn, test.head+"Host: localhost\r\n\r\n"+test.body+hidden)
			all, _ := io.ReadAll(c.in) // ends, since the connection does
			_, status, _ := strings.Cut(string(all), " ")
			if !strings.HasPrefix(status, fmt.Sprintf("%d ", test.status)) || bytes.Count(all, []byte("HTTP/1.")) != 1 {
				t.Errorf("%q is answered %q, want %d once", test.head, all, test.status)
			}
			if v, found := f.value("smuggled"); found {
				t.Errorf("the hidden request was carried out: %q", v)
			}
		})
	}
}

// TestConnectionsWithClearRequestsGoOn: those whose end all programs see at the same place. A
// line feed alone ends a line, and a folded line belongs to the one before (RFC 9112, 2.2 and 5.2).
func TestConnectionsWithClearRequestsGoOn(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	c.write("PUT /a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\nContent-Length: 3\r\n\r\none" +
		"GET /a HTTP/1.1\nHost: localhost\n\n" +
		"GET /a HTTP/1.1\r\nHost: localhost\r\nX: y\r\n Content-Length: 9\r\n\r\n" +
		"GET /a HTTP/1.1\r\nHost: localhost\r\n\r\n")
	for _, status := range []int{http.StatusCreated, http.StatusOK, http.StatusOK, http.StatusOK} {
		if r := c.receive("GET"); r.status != status {
			t.Errorf("%+v; want %d", r, status)
		}
	}
}
