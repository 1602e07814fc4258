package stream

import (
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/memory/claim"
)

// A value arrives in a file instead of memory in two cases: its memory would need an eviction, or it is slow while others need that
// memory. See docs/decisions/0096-memory-of-nodes.md.

const (
	// slowTime: a value is slow if it has taken this long, and will take as long again.
	slowTime = 100 * time.Millisecond
	// uploadStep is how many bytes go to the file at once.
	uploadStep = 4 * claim.PageBytes
)

// Upload is a whole value of over LongStep bytes in a file.
type Upload struct {
	*budget.Upload
	DenseBytes int64 // see claim.DenseBytes
}

// pace measures how fast a value arrives.
type pace struct {
	since   time.Time
	arrived int // bytes by then
}

// sample reports whether the value is slow, at most once per slowTime.
func (p *pace) sample(arrived, size int) (slow bool) {
	if time.Since(p.since) < slowTime {
		return false
	}
	slow = !p.since.IsZero() && size-arrived > arrived-p.arrived
	*p = pace{since: time.Now(), arrived: arrived}
	return slow
}

// divert receives the rest of a value in a file, if it belongs there. Otherwise it returns nil.
func (r *Reader) divert(arrived []byte, size int, arrival *pace) (*Upload, error) {
	account := r.Memory.Account
	var wanted bool
	if len(arrived) == 0 {
		var err error
		wanted, err = r.reserveWithoutEviction(r.memoryFor(size))
		if err != nil {
			return nil, r.skipRest(size, err)
		}
	} else {
		slow := arrival.sample(len(arrived), size)
		wanted = slow && account.Contended()
	}
	if !wanted {
		return nil, nil
	}
	file := account.NewUpload(size)
	if file == nil {
		return nil, nil
	}
	u := &Upload{Upload: file}
	if err := r.receive(u, arrived); err != nil {
		u.Release()
		return nil, err
	}
	return u, nil
}

// reserveWithoutEviction waits for n bytes, unless only an eviction would free them. That may also turn out during the wait.
func (r *Reader) reserveWithoutEviction(n int) (needsEviction bool, err error) {
	account := r.Memory.Account
	if account.NeedsEviction(n) {
		return true, nil
	}
	err = r.awaitFor(budget.Arriving, n, nil)
	if budget.IsFinal(err) {
		return account.NeedsEviction(n), nil
	}
	return false, err
}

func (r *Reader) receive(u *Upload, arrived []byte) error {
	done := len(arrived)
	failure := u.append(arrived)
	r.Hold(-cap(arrived))
	r.Memory.Account.Keep()
	part := make([]byte, uploadStep)
	for done < u.Size && failure == nil {
		got, err := r.readValue(part[:min(len(part), u.Size-done)], done)
		done += got
		if err != nil && done < u.Size {
			return err
		}
		failure = u.append(part[:got])
	}
	if failure != nil {
		return r.skipRest(u.Size-done, failure)
	}
	return nil
}

func (u *Upload) append(part []byte) error {
	u.DenseBytes += claim.DenseBytes(part)
	_, err := u.Write(part)
	return fileShortage(err)
}

// Part returns n bytes from a position on. The error is a *budget.Shortage.
func (u *Upload) Part(at, n int) ([]byte, error) {
	part := make([]byte, n)
	_, err := u.ReadAt(part, int64(at))
	return part, fileShortage(err)
}

func fileShortage(err error) error {
	if err == nil {
		return nil
	}
	return &budget.Shortage{Refusal: fmt.Errorf("the request's temporary file has failed; try again, or check this node's disk: %w", err)}
}

// Load moves a value into the memory of the message, and releases its file. The errors are those of Await.
func (r *Reader) Load(p budget.Purpose, u *Upload) ([]byte, error) {
	defer u.Release()
	if err := r.awaitFor(p, r.memoryFor(u.Size), u); err != nil {
		return nil, r.skipRest(0, err)
	}
	r.Hold(u.Size)
	return u.Part(0, u.Size)
}
