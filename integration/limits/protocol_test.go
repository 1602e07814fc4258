package limits

import (
	"bufio"
	"fmt"
	"net"

	"github.com/gomodule/redigo/redis"
)

// protocolProbes are those of requests and connections.
func protocolProbes() map[string][]probe {
	return map[string][]probe{
		"command": {{cost: heavy, overhead: 4 << 10, try: func(c *session, n int) error {
			return c.oversized(append([]any{"SREM", key}, pieces(n, 4*mib)...)...)
		}}},
		"argument": {{cost: vast, try: func(c *session, n int) error {
			c.must("CONFIG", "SET", "max-bytes", 4*n)
			return c.oversized("EVAL", "return #ARGV[1]", 0, text(n))
		}}},
		"long values in a command, `MULTI` or reply": {{cost: vast, try: func(c *session, n int) error {
			c.must("CONFIG", "SET", "max-bytes", 4*n)
			return c.oversized("EVAL", "return #ARGV", 0, text(n/2), text(n/4), text(n-n/2-n/4))
		}}},
		"arguments of a command": {{cost: heavy, try: func(c *session, n int) error {
			return c.oversized(repeated([]any{"SREM", key}, n-2, "x")...)
		}}},
		"inline command": {{try: func(c *session, n int) error {
			return c.raw(func(w *bufio.Writer) { fmt.Fprintf(w, "ECHO %s\r\n", text(n-len("ECHO \r\n"))) })
		}}},
		"commands in `MULTI`": {{cost: huge, try: func(c *session, n int) error {
			_, err := c.multi(n, "INCR", key)
			return err
		}}},
		"size of `MULTI`": {{cost: heavy, overhead: 16 << 10, try: func(c *session, n int) error {
			_, err := c.multi(32, "SREM", key, text(n/32))
			return err
		}}},
		"keys of a blocking command": {{try: func(c *session, n int) error { return c.try("BLPOP", append(numbered(n), 0.01)...) }}},
		"channel or pattern": {
			{forms: allForms, try: func(c *session, n int) error { return c.try("PUBLISH", text(n), 1) }},
			{try: func(c *session, n int) error { return c.try("PSUBSCRIBE", text(n)) }},
		},
		"published message":          {{cost: huge, forms: allForms, try: func(c *session, n int) error { return c.try("PUBLISH", "channel", text(n)) }}},
		"names in `PUBSUB CHANNELS`": {{cost: huge, overhead: 128 << 10, try: listChannels}},
		"client or client library name": {
			{forms: noScript, try: func(c *session, n int) error { return c.try("CLIENT", "SETNAME", text(n)) }},
			{forms: noScript, try: func(c *session, n int) error { return c.try("CLIENT", "SETINFO", "lib-name", text(n)) }},
		},
		"prefixes in `CLIENT TRACKING`": {{try: func(c *session, n int) error {
			return c.try("CLIENT", append([]any{"TRACKING", "ON", "BCAST", "PREFIX"}, numbered(n, "PREFIX")[:2*n-1]...)...)
		}}},
		"ids in `CLIENT LIST`":     {{try: func(c *session, n int) error { return c.try("CLIENT", repeated([]any{"LIST", "ID"}, n, 1)...) }}},
		"filters in `CLIENT KILL`": {{try: func(c *session, n int) error { return c.try("CLIENT", repeated([]any{"KILL"}, n, "ID", 1<<40)...) }}},
		"patterns in `CONFIG GET`": {{try: func(c *session, n int) error { return c.try("CONFIG", repeated([]any{"GET"}, n, "x")...) }}},
	}
}

// raw reads the reply while it writes a request, because the node may refuse that before its end.
func (c *session) raw(write func(*bufio.Writer)) error {
	conn, err := net.Dial("tcp", c.cluster.address(c.T, c.role))
	if err != nil {
		c.Fatal(err)
	}
	written := make(chan error)
	go func() {
		w := bufio.NewWriterSize(conn, 64<<10)
		write(w)
		written <- w.Flush()
	}()
	_, err = redis.NewConn(conn, patience, patience).Receive()
	_ = conn.Close()
	<-written
	return err
}

func (c *session) oversized(args ...any) error {
	return c.raw(func(w *bufio.Writer) {
		fmt.Fprintf(w, "*%d\r\n", len(args))
		for _, arg := range args {
			word, isString := arg.(string)
			if !isString {
				word = fmt.Sprint(arg)
			}
			fmt.Fprintf(w, "$%d\r\n%s\r\n", len(word), word)
		}
	})
}

func listChannels(c *session, n int) error {
	const size = 4096
	subscriber := c.dial()
	defer subscriber.Close()
	for i := range n / size {
		if _, err := subscriber.Do("SUBSCRIBE", fmt.Sprintf("%*d", size, i)); err != nil {
			return err
		}
	}
	return c.expect(n/size*size, "PUBSUB", "CHANNELS")
}
