package backup

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Resume reads what a file has of an interrupted backup, and removes what is behind the last whole part. Then w goes on there.
func (w *Writer) Resume(f *os.File) error {
	in := &frameReader{in: bufio.NewReaderSize(f, 1<<16)}
	if err := readMagic(in.in); err != nil {
		return err
	}
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(2*maxPart))
	if err != nil {
		return err
	}
	defer z.Close()
	end := int64(len(Magic) + len(Format))
	for w.Groups == nil || w.Group < len(w.Groups) {
		frame, err := in.next()
		if err == nil {
			w.plain, err = z.DecodeAll(frame, reuse.Empty(w.plain))
		}
		if err != nil || len(w.plain) < 4 {
			break // what comes from here on is not whole
		}
		if part := w.plain[4:]; w.Groups != nil {
			w.advance(len(part))
		} else if err := json.Unmarshal(part, &w.Saved); err != nil {
			return damaged(err)
		}
		end += int64(len(frame))
	}
	if len(w.Groups) == 0 {
		return errNoBackup
	}
	_, err = f.Seek(end, io.SeekStart)
	return errors.Join(err, f.Truncate(end))
}

// frameReader reads the frames of a zstd stream without decoding them, see RFC 8878, section 3.1.1.
type frameReader struct {
	in    *bufio.Reader
	frame []byte // the last one; kept for its memory
}

// next returns the next frame. It is valid until the next call.
func (r *frameReader) next() ([]byte, error) {
	r.frame = reuse.Empty(r.frame)
	start, _ := r.in.Peek(zstd.HeaderMaxSize) // there may be less
	var h zstd.Header
	if err := h.Decode(start); err != nil {
		return nil, err
	}
	if _, err := r.take(h.HeaderSize); err != nil {
		return nil, err
	}
	for last := false; !last; {
		b, err := r.take(3)
		if err != nil {
			return nil, err
		}
		block := int(b[0]) | int(b[1])<<8 | int(b[2])<<16
		size := block >> 3
		if block>>1&3 == 1 { // one byte, repeated
			size = 1
		}
		last = block&1 == 1
		if _, err := r.take(size); err != nil {
			return nil, err
		}
	}
	if h.HasCheckSum {
		if _, err := r.take(4); err != nil {
			return nil, err
		}
	}
	return r.frame, nil
}

// take appends the next bytes to the frame, and returns them.
func (r *frameReader) take(n int) ([]byte, error) {
	at := len(r.frame)
	if at+n > 2*maxPart {
		return nil, errors.New("the frame is too long")
	}
	r.frame = slices.Grow(r.frame, n)[:at+n]
	_, err := io.ReadFull(r.in, r.frame[at:])
	return r.frame[at:], err
}
