package peer

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ringraft/ringraft/internal/sys/heaplimit"
)

// partSize is how many bytes of a long frame leave at once. Whatever else is to be sent leaves
// between its parts, so a heartbeat waits for a part and not for a value of 16 MiB.
const partSize = 256 << 10

// isLong reports whether a frame with a body of size bytes travels in parts.
func isLong(size int) bool { return size > maxUnparted }

// appendPart appends a part of an encoded frame as a frame of its own. left is how many bytes
// follow in further ones.
func appendPart(b, part []byte, left int) []byte {
	return appendFrame(b, kindPart, uint64(left), "", func(b []byte) []byte { return append(b, part...) })
}

// frameReader reads the frames of a connection, of which one at a time may come in parts.
type frameReader struct {
	r     *bufio.Reader
	limit int   // bytes of a frame's body
	room  *room // for the frames; whoever takes one frees it

	left    int    // what is to come of a long frame
	long    []byte // what has come of it
	held    int    // the room that it has
	refused frame  // stands for it if it has none: what has come is dropped

	part []byte // the memory of an earlier part, for the next one
}

// next returns the next whole frame. The error is io.EOF only if the stream ends between frames.
// Of a frame for which there is no room, only kind and id are returned.
func (r *frameReader) next() (frame, error) {
	for {
		f, err := r.read()
		switch {
		case err == io.EOF && r.left > 0:
			return frame{}, io.ErrUnexpectedEOF
		case err != nil:
			return f, err
		case f.kind != kindPart:
			return r.hold(f), nil
		}
		if err := r.join(f); err != nil {
			return frame{}, err
		}
		if r.left == 0 {
			return r.whole()
		}
	}
}

// read returns the next frame, which may be a part. A part is valid only until the next call.
func (r *frameReader) read() (frame, error) {
	size, sum, err := readHead(r.r, min(r.limit, maxUnparted))
	if err != nil {
		return frame{}, err
	}
	first, _ := r.r.Peek(1) // after an error, readBody fails too
	isPart := len(first) == 1 && kind(first[0]) == kindPart
	var spare []byte
	if isPart {
		spare = r.part
	}
	body, err := readBody(r.r, spare, size)
	switch {
	case err != nil:
		return frame{}, err
	case isPart && size > len(r.part):
		r.part = body
	case !isPart && r.left == 0: // a connection without long frames keeps no memory for them
		r.part = nil
	}
	return parseBody(body, sum)
}

// hold makes room for a frame that came at once.
func (r *frameReader) hold(f frame) frame {
	f.held = minBodySize + len(f.target) + len(f.payload)
	if !r.room.take(f.held) {
		return frame{kind: f.kind, id: f.id, refused: true}
	}
	return f
}

// join adds a part. Like readBody it takes memory as bytes arrive.
func (r *frameReader) join(f frame) error {
	n := len(f.payload)
	switch most := uint64(headSize + r.limit - n); {
	case n == 0:
		return errors.New("part of a frame is empty")
	case r.left > 0 && (n > r.left || f.id != uint64(r.left-n)):
		return fmt.Errorf("part of a frame: %d and %d bytes, %d are left", n, f.id, r.left)
	case f.id > most:
		return fmt.Errorf("frame in parts: %d bytes are to come, at most %d can", f.id, most)
	}
	if r.left == 0 {
		if err := r.begin(f); err != nil {
			return err
		}
	}
	r.left = int(f.id)
	if r.refused.refused {
		return nil
	}
	if arrived := len(r.long) + n; arrived > cap(r.long) {
		r.long = append(make([]byte, 0, memoryFor(arrived, arrived+r.left)), r.long...)
	}
	r.long = append(r.long, f.payload...)
	return nil
}

// memoryFor returns how many bytes to allocate for a frame of which some have arrived. It is all of them after an eighth, so that the
// earlier allocations leave little garbage.
func memoryFor(arrived, size int) int {
	if arrived >= size/8 {
		return size
	}
	return 2 * arrived
}

// begin makes room for a long frame, of which this is the first part.
func (r *frameReader) begin(first frame) error {
	b, size := first.payload, len(first.payload)+int(first.id)
	if r.room.take(size) {
		r.held = size
		heaplimit.MakeRoom(2 * size) // for the frame, and for its record
		return nil
	}
	if len(b) < headSize+minBodySize {
		return fmt.Errorf("frame in parts is malformed: the first has %d bytes", len(b))
	}
	r.refused = frame{kind: kind(b[headSize]), id: binary.LittleEndian.Uint64(b[headSize+1:]), refused: true}
	return nil
}

// whole returns the long frame that has come.
func (r *frameReader) whole() (frame, error) {
	if f := r.refused; f.refused {
		r.refused = frame{}
		return f, nil
	}
	f, err := parseLong(r.long)
	if err == nil {
		f.held, r.long, r.held = r.held, nil, 0
	}
	return f, err
}

// close frees the room of a frame that has not come whole.
func (r *frameReader) close() { r.room.free(r.held) }

// parseLong takes an encoded frame apart, which is not a part itself.
func parseLong(b []byte) (frame, error) {
	if len(b) < headSize+minBodySize || int64(binary.LittleEndian.Uint32(b)) != int64(len(b)-headSize) || kind(b[headSize]) == kindPart {
		return frame{}, fmt.Errorf("frame in parts is malformed: it has %d bytes in all", len(b))
	}
	return parseBody(b[headSize:], binary.LittleEndian.Uint32(b[4:]))
}
