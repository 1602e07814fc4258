package stream

import (
	"bytes"
	"cmp"
	"errors"
	"io"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

const (
	// BlockSize is the size in bytes of the memory that small messages share. Peek cannot return
	// more.
	BlockSize = 16 << 10
	// minRead is the least room, in bytes, that is worth a read into a block.
	minRead = 2 << 10
	// firstBlock is the size of the block until a peer needs more. Many connections send only a few short messages.
	firstBlock = minRead + 1<<10
	// LongStep is the first memory for a message that is longer than a block. It doubles as bytes
	// arrive. So a peer that announces much and sends little costs at most twice what it has sent.
	LongStep = 64 << 10
	// lastStep is how many bytes of a long value must have arrived before it gets all its memory.
	lastStep = 1 << 20
)

// Reader reads messages from a stream, many with one read. The results of Peek and Take are valid
// until the next call, unless Keep is called.
type Reader struct {
	Src io.Reader
	// Arm is called before a read that may block: once for each message whose first bytes have
	// arrived (started), and before every read that waits for a new message.
	Arm func(started bool) error
	// Waiting reports whether a read would return at once. It is called only where that is likely. It may
	// be nil.
	Waiting func() bool
	// Memory is charged with the memory of the current message. If a value gets none, Take skips it, and returns a budget.Shortage.
	Memory budget.Part
	// Trusted says that the peer has logged in. Its values then get their memory in one reservation, and may exceed the budget.
	Trusted bool
	// MoreCopies is how often such a value will be in memory, beyond twice.
	MoreCopies int
	// Batches says that a request can have many values. A short one then evicts nothing, because the rest may cause a refusal.
	Batches bool
	// Claim describes the message, see budget.Account.AwaitFor. It gets the file of the value that is being loaded, or nil. It may be nil.
	Claim func(loading *Upload) claim.Claim

	block   []byte
	kept    bool // the block is never written again
	keep    bool // nor is any that the message comes to
	r, w    int  // block[r:w] is read from Src and not yet taken
	started bool // Arm was called for the message that is being read
	full    bool // the last read has returned as much as it could
	within  bool // something of the message was taken
	single  bool // see TakeTransaction
	held    int  // bytes of memory that the message has taken
}

// Begin starts a new message. From now on the owner of the last message must charge for its memory.
func (r *Reader) Begin() {
	r.started, r.within, r.keep = false, false, false
	if reuse.Poisoning && !r.kept {
		reuse.Poison(r.block[:r.r])
	}
	if r.held != 0 {
		r.Hold(-r.held)
	}
}

// Hold charges n more bytes for the message, or returns -n.
func (r *Reader) Hold(n int) {
	r.held += n
	r.Memory.Set(r.held)
}

// Keep makes the bytes of this message stay valid: their memory is never written again.
func (r *Reader) Keep() { r.kept, r.keep = true, true }

// Started reports whether Arm was called for the current message.
func (r *Reader) Started() bool { return r.started }

// Unread returns the bytes that have arrived and were not taken.
func (r *Reader) Unread() []byte { return r.block[r.r:r.w] }

// Exhausted reports whether all bytes are taken, and the last read has left none behind.
func (r *Reader) Exhausted() bool { return r.r == r.w && !r.full }

// Skip skips n bytes that have arrived.
func (r *Reader) Skip(n int) {
	r.r += n
	r.within = true
}

// Peek returns the first n unread bytes. n is at most BlockSize. The error is io.EOF between two
// messages, io.ErrUnexpectedEOF within a message, or the error of Src or Arm. After a timeout Peek
// may be called again.
func (r *Reader) Peek(n int) ([]byte, error) {
	for r.w-r.r < n {
		if err := r.more(n); err != nil && r.w-r.r < n {
			return nil, err
		}
	}
	return r.block[r.r : r.r+n], nil
}

// More reads once, so that there are more unread bytes than before. There must be fewer than
// BlockSize.
func (r *Reader) More() error {
	had := r.w - r.r
	if err := r.more(had + 1); err != nil && r.w-r.r == had {
		return err
	}
	return nil
}

// MoreFrom is More with a read of the caller's, which does not block. It reports whether that has filled all the room it got.
func (r *Reader) MoreFrom(read func(p []byte) int) (full bool) {
	r.reserve(r.w - r.r + 1)
	r.w += read(r.block[r.w:])
	r.full = r.w == len(r.block)
	return r.full
}

func (r *Reader) more(n int) error {
	r.reserve(n)
	got, err := r.read(r.block[r.w:], r.within || r.w > r.r)
	r.w += got
	return err
}

// Take returns the next n bytes. If they do not fit into a block, they get memory of their own,
// which grows as the bytes arrive.
func (r *Reader) Take(n int) ([]byte, error) {
	if n > BlockSize {
		b, upload, err := r.TakeLong(n)
		if upload != nil {
			return r.Load(budget.Storing, upload)
		}
		return b, err
	}
	b, err := r.Peek(n)
	if err != nil {
		return nil, err
	}
	r.Skip(n)
	return b[:n:n], nil
}

// TakeTransaction is TakeLong for a request with many values. It reserves only one copy, and evicts nothing: the caller reserves for the
// commit once it knows the request.
func (r *Reader) TakeTransaction(n int) ([]byte, error) {
	r.single = true
	defer func() { r.single = false }()
	b, upload, err := r.TakeLong(n)
	if upload != nil {
		return r.Load(budget.Computing, upload)
	}
	return b, err
}

// TakeCopy is Take for at most BlockSize bytes, which get memory of their own. The message keeps no further block.
func (r *Reader) TakeCopy(n int) ([]byte, error) {
	r.keep = false
	b, err := r.Take(n)
	r.Hold(len(b))
	return bytes.Clone(b), err
}

// TakeLong is Take for over BlockSize bytes. It may return them in a file instead, which the caller must load or release.
func (r *Reader) TakeLong(n int) ([]byte, *Upload, error) {
	reserves := r.Trusted && n > LongStep
	if reserves { // a mere announcement reserves nothing
		if _, err := r.Peek(BlockSize); err != nil {
			return nil, nil, err
		}
	}
	var b []byte
	var arrival pace
	for len(b) < n {
		if reserves {
			upload, err := r.divert(b, n, &arrival)
			if upload != nil || err != nil {
				return nil, upload, err
			}
		}
		if len(b) == cap(b) {
			size, err := r.enlarge(cap(b), n)
			if err != nil {
				return nil, nil, r.skipRest(n-len(b), err)
			}
			b = append(make([]byte, 0, size), b...)
		}
		got, err := r.readValue(b[len(b):cap(b)], len(b))
		b = b[:len(b)+got]
		if err != nil && len(b) < n {
			return nil, nil, err
		}
	}
	r.within = true
	return b, nil, nil
}

// readValue reads more of a value, of which so many bytes were read before.
func (r *Reader) readValue(p []byte, before int) (int, error) {
	if r.r < r.w {
		got := copy(p, r.Unread())
		r.Skip(got)
		return got, nil
	}
	got, err := r.read(p, true)
	r.noteProgress(before, got)
	return got, err
}

// enlarge charges for the next memory of a value of n bytes, after it has filled so many. It returns the size of that memory.
func (r *Reader) enlarge(filled, n int) (size int, err error) {
	size = n
	switch {
	case filled == 0:
		size = min(n, LongStep)
	case !r.Trusted || filled < lastStep:
		for size > 2*filled { // the last step doubles too, so all earlier allocations together are smaller
			size = (size + 1) / 2
		}
	}
	wanted := size - filled
	if r.Trusted {
		wanted = r.memoryFor(n) - filled
	}
	purpose := budget.Holding
	if r.single || r.Batches && n <= lastStep {
		purpose = budget.Computing
	}
	if err := r.awaitFor(purpose, wanted, nil); err != nil {
		return 0, err
	}
	r.Hold(size - filled)
	return size, nil
}

// Await reserves n more bytes for the message. The error is a *budget.Shortage, or that of Arm.
func (r *Reader) Await(p budget.Purpose, n int) error { return r.awaitFor(p, n, nil) }

func (r *Reader) awaitFor(p budget.Purpose, n int, loading *Upload) error {
	reserved := r.Memory.Account.TryReserve(n)
	if reserved {
		return r.reserveFor(p, n, loading) // at most for the garbage collector
	}
	if err := r.Arm(true); err != nil { // earlier messages must not wait too
		return err
	}
	shortage := r.reserveFor(p, n, loading)
	r.started = true
	return cmp.Or(r.Arm(true), shortage) // the wait is no part of the time that the peer has
}

func (r *Reader) reserveFor(p budget.Purpose, n int, loading *Upload) error {
	describe := r.Claim
	switch {
	case !r.Trusted:
		return r.Memory.Account.AwaitWithinLimit(n)
	case describe == nil:
		return r.Memory.Account.AwaitAs(p, n, nil)
	}
	return r.Memory.Account.AwaitAs(p, n, func() claim.Claim { return describe(loading) })
}

// memoryFor returns the reservation for a value of n bytes. The log or the records get a copy.
func (r *Reader) memoryFor(n int) int {
	if r.single {
		return n
	}
	return (2 + r.MoreCopies) * n
}

// skipRest discards n bytes after a shortage, and returns the reason.
func (r *Reader) skipRest(n int, reason error) error {
	if _, isShortage := errors.AsType[*budget.Shortage](reason); !isShortage {
		return reason
	}
	r.Abandon()
	return cmp.Or(r.Discard(n), reason)
}

// Abandon returns the memory of a message whose rest is discarded.
func (r *Reader) Abandon() {
	r.keep = false
	r.Hold(-r.held)
	r.Memory.Account.EndRequest()
}

// noteProgress lets Arm be called again for each further budget.LongValue bytes of a value.
func (r *Reader) noteProgress(before, got int) {
	if r.Trusted && before/budget.LongValue != (before+got)/budget.LongValue {
		r.started = false
	}
}

// Discard skips the next n bytes, and takes no memory for them.
func (r *Reader) Discard(n int) error {
	done := min(n, r.w-r.r)
	r.Skip(done)
	scrap := make([]byte, min(n-done, LongStep))
	for done < n {
		got, err := r.read(scrap[:min(len(scrap), n-done)], true)
		r.noteProgress(done, got)
		done += got
		if err != nil && done < n {
			return err
		}
	}
	return nil
}

// reserve makes room behind the unread bytes for n of them in all.
func (r *Reader) reserve(n int) {
	if r.r == r.w && !r.kept {
		reuse.Poison(r.block[:r.r])
		r.r, r.w = 0, 0
	}
	if r.block == nil {
		r.block = make([]byte, firstBlock)
		r.kept = r.keep
	}
	small := len(r.block) < BlockSize
	outgrown := small && r.full
	if !outgrown && len(r.block)-r.w >= minRead && len(r.block)-r.r >= n {
		return
	}
	block := r.block
	if r.kept || small {
		if r.kept && r.within { // otherwise it replaces the old block, which the cost of the connection covers
			r.Hold(BlockSize)
		}
		block = make([]byte, BlockSize)
		r.kept = r.keep
	}
	r.w = copy(block, r.block[r.r:r.w])
	r.r = 0
	r.block = block
	reuse.Poison(block[r.w:])
}

func (r *Reader) read(p []byte, started bool) (int, error) {
	more := r.full && r.Waiting != nil && r.Waiting()
	if !more && (!started || !r.started) {
		if err := r.Arm(started); err != nil {
			return 0, err
		}
		r.started = started
	}
	n, err := r.Src.Read(p)
	r.full = n == len(p)
	if started || r.full {
		r.Memory.Account.Progress(n)
	}
	if errors.Is(err, io.EOF) && (started || n > 0) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
