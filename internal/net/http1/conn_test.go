package http1

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

func testConfig() Config {
	return Config{
		MaxHead: 10_000, MaxLines: 20, HeaderTimeout: 10 * time.Second, BodyTimeout: 30 * time.Second, IdleTimeout: time.Minute,
		HeadGrew: func(int) {}, Gone: func() {},
	}
}

// script is a client that has sent all its bytes.
type script struct {
	io.Reader
	io.Writer
}

func (script) SetReadDeadline(time.Time) error           { return nil }
func (script) WaitAtMost(time.Duration, time.Time) error { return nil }

type pipe struct{ net.Conn }

func (p pipe) WaitAtMost(timeout time.Duration, now time.Time) error {
	return p.SetReadDeadline(now.Add(timeout))
}

// echo answers each PUT with its body, and other requests with their path. It returns the requests that it has served.
func echo(c *Conn) (served []string) {
	for c.AwaitRequest(time.Now()) == nil {
		r, _, err := c.ReadRequest()
		if refusal, refused := errors.AsType[*Refusal](err); refused {
			c.Answer(refusal.Status, nil, time.Now())
		}
		if err != nil {
			break
		}
		body := []byte(r.RequestURI)
		if r.Method == http.MethodPut {
			body, err = io.ReadAll(r.Body)
		}
		if err != nil {
			break
		}
		served = append(served, r.Method+" "+string(body))
		c.Answer(http.StatusOK, body, time.Now())
		if !c.Reusable() {
			break
		}
	}
	return served
}

// answersIn returns the status and the body of each answer, as the client of net/http reads them.
func answersIn(t *testing.T, sent []byte, method string) string {
	t.Helper()
	var all []string
	in := bufio.NewReader(bytes.NewReader(sent))
	for {
		if _, err := in.Peek(1); err != nil {
			return strings.Join(all, "; ")
		}
		res, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			t.Fatalf("%q: %v", sent, err)
		}
		body, err := io.ReadAll(res.Body)
		if err = errors.Join(err, res.Body.Close()); err != nil {
			t.Fatalf("%q: %v", sent, err)
		}
		text := strings.TrimSpace(fmt.Sprintf("%d %s", res.StatusCode, body))
		if res.Close {
			text += ", last"
		}
		all = append(all, text)
	}
}

func TestRequestsAreAnsweredHoweverTheyArrive(t *testing.T) {
	t.Parallel()
	const next = "GET /next HTTP/1.1\r\nHost: h\r\n\r\n"
	const put = "PUT /a HTTP/1.1\r\nHost: h\r\n"
	const get = "GET /a HTTP/1.1\r\nHost: h\r\n"
	long := strings.Repeat("x", 3*maxJoined)
	withBody := func(head, body string) string {
		return fmt.Sprintf("%sContent-Length: %d\r\n\r\n%s", head, len(body), body)
	}
	for name, test := range map[string]struct{ sent, want string }{
		"a body":                    {withBody(put, "one"), "200 one; 200 /next"},
		"a long body":               {withBody(put, long), "200 " + long + "; 200 /next"},
		"a blank line behind it":    {withBody(put, "one") + "\r\n", "200 one; 200 /next"},
		"many blank lines":          {strings.Repeat("\r\n", 9), "400, last"},
		"an unread body":            {withBody(get, next), "200 /a; 200 /next"},
		"a long unread body":        {withBody(get, strings.Repeat(next, maxSkipped/8)), "200 /a, last"},
		"chunks":                    {put + "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n2\r\nbc\r\n0\r\n\r\n", "200 abc, last"},
		"100-continue":              {withBody(put+"Expect: 100-Continue\r\n", "one"), "100; 200 one; 200 /next"},
		"100-continue, but unread":  {get + "Expect: 100-continue\r\nContent-Length: 31\r\n\r\n", "200 /a, last"},
		"another expectation":       {get + "Expect: more\r\n\r\n", "417, last"},
		"a wish to close":           {get + "Connection: close\r\n\r\n", "200 /a, last"},
		"HTTP/1.0":                  {"GET /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", "200 /a, last"},
		"HTTP/2":                    {"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "505, last"},
		"no host":                   {"GET /a HTTP/1.1\r\n\r\n", "400, last"},
		"a malformed host":          {"GET /a HTTP/1.1\r\nHost: a b\r\n\r\n", "400, last"},
		"as many lines as allowed":  {get + strings.Repeat("X: y\r\n", 18) + "\r\n", "200 /a; 200 /next"},
		"a line too many":           {get + strings.Repeat("X: y\r\n", 19) + "\r\n", "431, last"},
		"a head that is too long":   {get + "X: " + long + "\r\n\r\n", "431, last"},
		"a target that is too long": {"GET /" + long + " HTTP/1.1\r\n", "431, last"},
	} {
		for pace, reader := range map[string]func(io.Reader) io.Reader{"at once": func(r io.Reader) io.Reader { return r }, "byte by byte": iotest.OneByteReader} {
			var out bytes.Buffer
			echo(NewConn(script{reader(strings.NewReader(test.sent + next)), &out}, testConfig()))
			if got := answersIn(t, out.Bytes(), http.MethodGet); got != test.want {
				t.Errorf("%s, %s: got %.200q, want %.200q", name, pace, got, test.want)
			}
		}
	}
}

func TestARequestThatIsCutOffIsNotServed(t *testing.T) {
	t.Parallel()
	const whole = "PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\none"
	for n := range len(whole) {
		var out bytes.Buffer
		served := echo(NewConn(script{strings.NewReader(whole[:n]), &out}, testConfig()))
		if len(served) > 0 || out.Len() > 0 {
			t.Errorf("%q: served %q, and sent %q", whole[:n], served, out.Bytes())
		}
	}
}

func TestHeadGetsTheLengthWithoutTheBody(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	echo(NewConn(script{strings.NewReader(strings.Repeat("HEAD /abc HTTP/1.1\r\nHost: h\r\n\r\n", 2)), &out}, testConfig()))
	got := answersIn(t, out.Bytes(), http.MethodHead)
	if got != "200; 200" || strings.Count(out.String(), "Content-Length: 4\r\n") != 2 {
		t.Errorf("sent %q", out.Bytes())
	}
}

// begin returns a connection that has read one request.
func begin(t *testing.T, socket Socket, cfg Config) *Conn {
	t.Helper()
	c := NewConn(socket, cfg)
	if err := c.AwaitRequest(time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.ReadRequest(); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestAValueBeginsNoHeader(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	c := begin(t, script{strings.NewReader("GET / HTTP/1.1\r\nHost: h\r\n\r\n"), &out}, testConfig())
	c.AddHeader("A", "b\r\nC: d\nE: f")
	c.Answer(http.StatusNoContent, []byte("dropped"), time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC))
	const want = "HTTP/1.1 204 No Content\r\nA: b  C: d E: f\r\nDate: Sat, 02 Jan 2027 03:04:05 GMT\r\n\r\n"
	if out.String() != want {
		t.Errorf("sent %q, want %q", out.Bytes(), want)
	}
}

func TestAStreamArrivesWhole(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 3*maxJoined)
	for version, end := range map[string]string{"1.1": "", "1.0": ", last"} {
		var out bytes.Buffer
		c := begin(t, script{strings.NewReader("GET / HTTP/" + version + "\r\nHost: h\r\n\r\n"), &out}, testConfig())
		c.BeginStream(http.StatusOK, time.Now())
		for _, part := range []string{"a", long, "b"} {
			c.Send([]byte(part))
		}
		c.EndStream()
		if got := answersIn(t, out.Bytes(), http.MethodGet); got != "200 a"+long+"b"+end {
			t.Errorf("HTTP/%s: got %d bytes: %.100q", version, len(got), got)
		}
	}
}

func TestEachPartOfARequestHasItsTime(t *testing.T) {
	t.Parallel()
	cfg := testConfig()
	for sent, want := range map[string]time.Duration{
		"":                                     cfg.HeaderTimeout,
		"GET / HTTP/1.1\r\nHo":                 cfg.HeaderTimeout,
		"GET / HTTP/1.1\r\nHost: h\r\n\r\n":    cfg.IdleTimeout,
		"GET / HTTP/1.1\r\nHost: h\r\n\r\nGET": cfg.HeaderTimeout,
		"PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nx": cfg.BodyTimeout,
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer far.Close()
			go func() {
				_, _ = io.WriteString(near, sent)
				_, _ = io.Copy(io.Discard, near)
			}()
			begun := time.Now()
			echo(NewConn(pipe{far}, cfg))
			if took := time.Since(begun); took != want {
				t.Errorf("after %q, the connection ends in %v, want %v", sent, took, want)
			}
		})
	}
}

func TestWatchSeesOnlyTheEndOfAConnection(t *testing.T) {
	t.Parallel()
	const request = "GET /a HTTP/1.1\r\nHost: h\r\n\r\n"
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		gone := make(chan struct{}, 1)
		cfg := testConfig()
		cfg.Gone = func() { gone <- struct{}{} }
		go func() { _, _ = io.WriteString(near, request) }()
		c := begin(t, pipe{far}, cfg)
		for _, lasts := range []time.Duration{0, watchDelay, time.Hour} {
			c.Watch()
			time.Sleep(lasts)
			c.Unwatch()
		}
		c.Watch()
		_, _ = io.WriteString(near, request) // returns once the watch has read it
		c.Unwatch()
		if err := c.AwaitRequest(time.Now()); err != nil {
			t.Fatal(err)
		}
		r, _, err := c.ReadRequest()
		if err != nil || r.Method != http.MethodGet || len(gone) > 0 {
			t.Fatalf("the request that came during the watch: %+v, %v; %d ends were seen", r, err, len(gone))
		}
		c.Watch()
		time.Sleep(time.Hour)
		near.Close()
		<-gone
		c.Unwatch()
	})
}

// FuzzRequests: the pace at which bytes arrive does not change which requests are served.
func FuzzRequests(f *testing.F) {
	f.Add("PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nx\r\nGET /b HTTP/1.1\nHost: h\nX: y\n z\n\n")
	f.Add("GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nxyPUT /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n")
	f.Fuzz(func(t *testing.T, sent string) {
		atOnce := echo(NewConn(script{strings.NewReader(sent), io.Discard}, testConfig()))
		slowly := echo(NewConn(script{iotest.OneByteReader(strings.NewReader(sent)), io.Discard}, testConfig()))
		if !slices.Equal(atOnce, slowly) {
			t.Fatalf("at once %q, byte by byte %q", atOnce, slowly)
		}
	})
}
