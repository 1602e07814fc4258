package transport

import (
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
)

// frameReader reads frames from a stream. One read gets all frames that have arrived. The body of a
// frame is valid until the next frame, unless it is kept.
type frameReader struct {
	stream.Reader
	least, most kind // the allowed frame types
}

// wait waits for the first bytes of the next frame. Its errors are those of next.
func (fr *frameReader) wait() error {
	fr.Begin()
	_, err := fr.Peek(1)
	return err
}

// next returns the next frame. The error is a *frameError, or one of the stream. After a timeout
// before the first byte of a frame, next may be called again. So it may after a budget.Shortage: the frame then has no body.
func (fr *frameReader) next() (frame, error) {
	fr.Begin()
	b, err := fr.Peek(lengthSize)
	if err != nil {
		return frame{}, err
	}
	size, err := parseLength(b)
	if err != nil {
		return frame{}, err
	}
	if b, err = fr.Peek(headerSize); err != nil {
		return frame{}, err
	}
	h, err := parseHeader(b, fr.least, fr.most)
	if err != nil {
		return frame{}, err
	}
	body, err := fr.body(size)
	if err != nil {
		return frame{kind: h.kind, id: h.id}, err
	}
	return frame{kind: h.kind, id: h.id, body: body}, h.verify(body)
}

// body takes the frame of that size out of the stream, its header being there.
func (fr *frameReader) body(size int) ([]byte, error) {
	if size-headerSize > op.MaxMessage {
		fr.Skip(headerSize)
		return fr.TakeTransaction(size - headerSize)
	}
	if size > stream.BlockSize {
		fr.Skip(headerSize)
		return fr.Take(size - headerSize)
	}
	b, err := fr.Take(size)
	if err != nil {
		return nil, err
	}
	return b[headerSize:], nil
}
