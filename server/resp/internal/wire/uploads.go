package wire

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/net/stream"
)

// headBytes is how much of an argument in a file is in memory too. It is too long for a key, like the whole argument.
const headBytes = 33 << 10

// Upload is an argument in a file, see stream.Upload. Its command has only its first bytes, and must not run like that.
type Upload struct {
	file    *stream.Upload
	head    *byte
	command [][]byte
	index   int // in command
}

// Missing returns how many bytes the command lacks.
func (u Upload) Missing() int { return u.file.Size - 2 - headBytes }

// take returns an argument of n bytes, or the head of a new Upload, and the two bytes behind the argument.
func (r *Reader) take(n, index int) ([]byte, error) {
	if n+2 <= stream.BlockSize && r.Queued+r.Size > compactBytes {
		return r.TakeCopy(n + 2)
	}
	if n <= stream.LongStep {
		return r.Take(n + 2)
	}
	r.announced = n
	b, file, err := r.TakeLong(n + 2)
	if file == nil {
		return b, err
	}
	r.Hold(headBytes)
	head, headErr := file.Part(0, headBytes+2)
	end, endErr := file.Part(n, 2)
	copy(head[headBytes:], end)
	r.Uploads = append(r.Uploads, Upload{file: file, head: &head[0], index: index})
	return head, cmp.Or(headErr, endErr)
}

// LoadUploads completes the commands of the uploads from the given one on. It returns how many bytes that has added.
func (r *Reader) LoadUploads(p budget.Purpose, first int) (added int, err error) {
	defer r.ReleaseUploads(first)
	for _, u := range r.Uploads[first:] {
		b, err := r.Load(p, u.file)
		if err != nil {
			return 0, err
		}
		u.command[u.index] = slices.Clip(b[:len(b)-2])
		added += u.Missing()
	}
	return added, nil
}

// HasLongUploads reports whether a long value waits in a file.
func (r *Reader) HasLongUploads() bool {
	return slices.ContainsFunc(r.Uploads, func(u Upload) bool { return IsLong(u.file.Size - 2) })
}

// ReleaseUploads drops the uploads from the given one on.
func (r *Reader) ReleaseUploads(first int) {
	for _, u := range r.Uploads[first:] {
		u.file.Release()
	}
	r.Uploads = slices.Delete(r.Uploads, first, len(r.Uploads))
}

// arriving stands for the argument that is being read.
var arriving = []byte("?")

// Arrived returns the arguments of the command that Next is reading, as far as they are known. Outside of Next it returns nil.
func (r *Reader) Arrived() [][]byte {
	if r.announced == 0 {
		return r.arrived
	}
	return append(slices.Clip(r.arrived), arriving)
}

func (r *Reader) forgetArrived() {
	r.arrived = nil
	r.announced = 0
}

// Measure is the function [Measure] for arguments that may be incomplete.
func (r *Reader) Measure(arg []byte) (length, dense int64) {
	if len(arg) == len(arriving) && &arg[0] == &arriving[0] {
		return int64(r.announced), int64(r.announced)
	}
	for _, u := range r.Uploads {
		if len(arg) == headBytes && &arg[0] == u.head {
			return int64(u.file.Size), u.file.DenseBytes
		}
	}
	return Measure(arg)
}

// Measure returns the length of an argument, and its claim.DenseBytes.
func Measure(arg []byte) (length, dense int64) { return int64(len(arg)), claim.DenseBytes(arg) }
