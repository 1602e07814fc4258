// Package writeback writes large files to a disk that also holds a Raft log.
//
// A sync of the log waits for whatever the disk has queued. So a large file goes to the disk one small part at a time, and the disk stays
// free for the log in between. See docs/decisions/0005-snapshots-and-digests.md.
package writeback

import (
	"io"
	"os"
	"time"
)

const (
	// PartBytes is the usual size of a part. A disk of 125 MB/s writes it in 4 ms.
	PartBytes = 512 << 10
	// largestPart bounds a part beside a log that keeps the disk busy.
	largestPart = 16 << 20
	// longestPause bounds the pause after a part.
	longestPause = 100 * time.Millisecond
)

// Config configures a [Writer].
type Config struct {
	// File is the file that is written.
	File *os.File
	// To gets the bytes, and passes them to the file. Nil is File.
	To io.Writer
	// Logged returns how many bytes the log has written in total. With nil, there are no pauses.
	Logged func() int64
	// Room is called after each part. Its error ends the writing. It may be nil.
	Room func() error
}

// Writer waits until the disk has taken each part. It does not make the file durable: that needs a sync.
type Writer struct {
	cfg    Config
	flush  func(*os.File) error
	left   int   // bytes until the part is complete
	logged int64 // by the log, when the part began
}

// NewWriter returns a writer for one goroutine.
func NewWriter(cfg Config) *Writer {
	if cfg.To == nil {
		cfg.To = cfg.File
	}
	if cfg.Logged == nil {
		cfg.Logged = func() int64 { return 0 }
	}
	if cfg.Room == nil {
		cfg.Room = func() error { return nil }
	}
	return &Writer{cfg: cfg, flush: flush, left: PartBytes, logged: cfg.Logged()}
}

func (w *Writer) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		var n int
		n, err = w.cfg.To.Write(b[written:min(written+w.left, len(b))])
		written += n
		w.left -= n
		if err == nil && w.left == 0 {
			err = w.endPart()
		}
	}
	return written, err
}

// endPart sends a part to the disk. If the log is in use, it then pauses for as long as that took. The next part has at least twice the
// bytes that the log wrote meanwhile, so a busy log cannot outgrow the snapshot that is to replace it.
func (w *Writer) endPart() error {
	w.left = PartBytes
	before := w.cfg.Logged()
	begun := time.Now()
	if err := w.flush(w.cfg.File); err != nil {
		return err
	}
	if w.cfg.Logged() > w.logged {
		time.Sleep(min(time.Since(begun), longestPause))
	}
	w.logged = w.cfg.Logged()
	w.left = int(min(max(2*(w.logged-before), PartBytes), largestPart))
	return w.cfg.Room()
}
