package headroom

import (
	"errors"
	"math/bits"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

const (
	// regionBytes is by how much the file grows, unless a block needs more.
	regionBytes = 64 * mib
	// leastBlock is the size of a page.
	leastBlock = 4 << 10
	// faultBytes is how much Linux maps when a process reads one page.
	faultBytes = 64 << 10
)

var errInMemory = errors.New("the directory for it is in memory")

// Arena is an lru.Memory. Its first blocks are on the heap, and the others in a temporary file that is mapped into memory. If the file
// fails, it uses the heap again, which the [Guard] bounds. One goroutine uses it at a time.
type Arena struct {
	guard    *Guard
	heapLeft int64 // bytes
	lastItem *byte // an operation reads its item several times, which counts once

	file   *mappedFile      // nil until it is needed
	unused []byte           // the rest of its last region
	taken  map[*byte][]byte // its blocks that are in use
	given  [][]byte         // since the last Recycle
	free   map[int][][]byte // by size
}

// NewArena returns an empty arena. Close it.
func (g *Guard) NewArena() *Arena {
	return &Arena{guard: g, heapLeft: max(g.free/16, (g.free-workBytes)/3), taken: map[*byte][]byte{}, free: map[int][][]byte{}}
}

// Take returns so many bytes, with any contents.
func (a *Arena) Take(bytes int) []byte {
	if int64(bytes) > a.heapLeft && a.guard.noFile == nil {
		block, err := a.takeBlock(blockSize(bytes))
		if err == nil {
			a.taken[&block[0]] = block
			return block[:bytes:bytes]
		}
		a.guard.noFile = err
	}
	a.heapLeft -= int64(bytes)
	return make([]byte, bytes)
}

// blockSize rounds up by at most an eighth or a page, so that blocks can be used again.
func blockSize(bytes int) int {
	step := max(1<<bits.Len(uint(bytes))/16, leastBlock)
	return (bytes + step - 1) / step * step
}

func (a *Arena) takeBlock(size int) (block []byte, err error) {
	if a.file == nil {
		if err := a.openFile(); err != nil {
			return nil, err
		}
	}
	a.file.noteUse(size)
	if free := a.free[size]; len(free) > 0 {
		a.free[size] = free[:len(free)-1]
		return free[len(free)-1], nil
	}
	if len(a.unused) < size {
		a.unused, err = a.file.grow(max(size, regionBytes))
		if err != nil {
			return nil, err
		}
	}
	block = a.unused[:size]
	a.unused = a.unused[size:]
	return block, nil
}

func (a *Arena) openFile() (err error) {
	if a.guard.inMemory {
		return errInMemory
	}
	a.file, err = newMappedFile(a.guard.tempDir, max(a.guard.free/8, mib))
	return err
}

// Give returns a result of Take. Its bytes stay until Recycle.
func (a *Arena) Give(b []byte) {
	block, inFile := a.taken[&b[0]]
	if !inFile {
		a.heapLeft += int64(len(b))
		return
	}
	delete(a.taken, &b[0])
	a.given = append(a.given, block)
}

// Recycle lets Take use the blocks that were given back.
func (a *Arena) Recycle() {
	for _, block := range a.given {
		reuse.Poison(block)
		a.free[len(block)] = append(a.free[len(block)], block)
	}
	a.given = reuse.Empty(a.given)
}

// NoteAccess tells the arena that an item is about to be read. That may map its neighbours, too.
func (a *Arena) NoteAccess(item []byte) {
	if a.file == nil || a.lastItem == &item[0] {
		return
	}
	a.lastItem = &item[0]
	a.file.noteUse(len(item) + faultBytes)
}

// Overflows reports whether the heap was too small.
func (a *Arena) Overflows() bool { return a.file != nil || a.heapLeft < 0 }

// Close frees the file. A later access to one of its blocks ends the process.
func (a *Arena) Close() {
	if a.file != nil {
		a.file.close()
		a.file = nil
	}
}
