package stream

import "time"

// Traffic is what the kernel knows of the last events of a connection.
type Traffic struct {
	Ended   bool // the peer's close has arrived, perhaps behind unread bytes
	Secured bool // the data includes the messages of TLS

	End      time.Duration // since the close or a later acknowledgement; 0 after a reset, whose time is unknown
	Received time.Duration // since the last data from the peer
	Sent     time.Duration // since the last data to the peer, or since it has connected

	RoundTrip time.Duration
	Segments  uint32 // received, with data
}

// Traffic is known only for an open TCP socket on Linux. It does not block, and may be called during a Read.
func (s *Socket) Traffic() (t Traffic, known bool) {
	raw := s.Raw()
	if raw == nil {
		return t, false
	}
	_ = raw.Control(func(fd uintptr) { t, known = trafficOf(fd) }) // of a closed socket nothing is known
	t.Secured = s.secured != nil
	return t, known
}
