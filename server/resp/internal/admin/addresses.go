package admin

import "github.com/ringraft/ringraft/internal/net/stream"

// A client of a Unix socket has no address. Like Redis, the server shows the socket's path.

// Address returns the client's address, as CLIENT LIST has it.
func (c *Client) Address() string {
	if stream.UnixPath(c.Socket) != "" {
		return c.localAddress()
	}
	return c.Socket.RemoteAddr().String()
}

// MonitorAddress returns the client's address, as MONITOR has it.
func (c *Client) MonitorAddress() string {
	if path := stream.UnixPath(c.Socket); path != "" {
		return "unix:" + path
	}
	return c.Address()
}

func (c *Client) localAddress() string {
	if path := stream.UnixPath(c.Socket); path != "" {
		return path + ":0"
	}
	return c.Socket.LocalAddr().String()
}
