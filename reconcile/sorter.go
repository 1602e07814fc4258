package reconcile

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/tempfile"
)

// sorter sorts records by slot, and within a slot by key. Records with the same key keep their order. What does not fit into the memory
// goes to a file, in sorted runs. At the end the runs are merged.
type sorter struct {
	hash   op.Hash
	memory int // bytes
	dir    string

	packed []byte              // records, see pack
	starts []int               // of the records in packed
	file   *tempfile.Spool     // nil until the first run
	runs   []*io.SectionReader // of the file
}

// A packed record is the length of its sort key, the length of its value, the sort key and the value. The sort key is the slot and the key.
const (
	lengths  = 8
	slotSize = 2
	// minBuffer is the least memory for reading a run.
	minBuffer = 4 << 10
	maxBuffer = 256 << 10
)

func newSorter(hash op.Hash, memory int, dir string) *sorter {
	return &sorter{hash: hash, memory: memory, dir: dir}
}

// compareKeys is the order of sorters.
func compareKeys(hash op.Hash, a, b string) int {
	return cmp.Or(cmp.Compare(hash.SlotOf([]byte(a)), hash.SlotOf([]byte(b))), cmp.Compare(a, b))
}

func pack(hash op.Hash, to []byte, key string, value []byte) []byte {
	to = binary.BigEndian.AppendUint32(to, uint32(slotSize+len(key)))
	to = binary.BigEndian.AppendUint32(to, uint32(len(value)))
	to = binary.BigEndian.AppendUint16(to, hash.SlotOf([]byte(key)))
	return append(append(to, key...), value...)
}

// unpack returns the sort key and the value of the record at the beginning of packed, and the size of the record.
func unpack(packed []byte) (sortKey, value []byte, size int) {
	end := lengths + int(binary.BigEndian.Uint32(packed))
	size = end + int(binary.BigEndian.Uint32(packed[4:]))
	return packed[lengths:end], packed[end:size], size
}

// add takes a record. Its value must have less than 4 GiB.
func (s *sorter) add(key string, value []byte) error {
	// A slice takes twice its size while it grows, so half of the memory is for records.
	if used := len(s.packed) + 8*len(s.starts); used > 0 && used+lengths+slotSize+len(key)+len(value) > s.memory/2 {
		if err := s.spill(); err != nil {
			return fmt.Errorf("sorting on disk: %w", err)
		}
	}
	s.starts = append(s.starts, len(s.packed))
	s.packed = pack(s.hash, s.packed, key, value)
	return nil
}

func (s *sorter) sort() {
	slices.SortFunc(s.starts, func(a, b int) int {
		one, _, _ := unpack(s.packed[a:])
		other, _, _ := unpack(s.packed[b:])
		return cmp.Or(bytes.Compare(one, other), cmp.Compare(a, b))
	})
}

// spill writes the records in memory to the file, as a run.
func (s *sorter) spill() error {
	if s.file == nil {
		f, err := tempfile.Create(s.dir, "ringraft-reconcile-")
		if err != nil {
			return err
		}
		s.file = tempfile.NewSpool(f)
	}
	s.sort()
	run := tempfile.Extent{Offset: s.file.Size(), Size: int64(len(s.packed))}
	for _, at := range s.starts {
		_, _, size := unpack(s.packed[at:])
		s.file.Append(s.packed[at : at+size])
	}
	s.runs = append(s.runs, s.file.Section(run))
	s.packed = reuse.Empty(s.packed)
	s.starts = reuse.Empty(s.starts)
	return s.file.Flush()
}

// reset forgets all records.
func (s *sorter) reset() {
	s.close()
	s.packed = reuse.Empty(s.packed)
	s.starts = reuse.Empty(s.starts)
	s.runs = nil
}

func (s *sorter) close() {
	if s.file != nil {
		_ = s.file.Close() // it has nothing that anybody needs
		s.file = nil
	}
}

// sorted ranges over all records in their order, once. An error is the last element.
func (s *sorter) sorted() iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		if len(s.runs) > 0 {
			if err := s.merge(yield); err != nil {
				yield(Record{}, fmt.Errorf("sorting on disk: %w", err))
			}
			return
		}
		s.sort()
		for _, at := range s.starts {
			key, value, _ := unpack(s.packed[at:])
			if !yield(Record{string(key[slotSize:]), bytes.Clone(value)}, nil) {
				return
			}
		}
	}
}

// merge goes through all runs at once.
func (s *sorter) merge(yield func(Record, error) bool) error {
	if err := s.spill(); err != nil {
		return err
	}
	s.packed, s.starts = nil, nil // the memory is for the buffers now
	buffer := min(max(s.memory/len(s.runs), minBuffer), maxBuffer)
	var all runs
	for i, section := range s.runs {
		r := &run{number: i, in: bufio.NewReaderSize(section, buffer)}
		if err := r.next(); err != nil {
			return err
		}
		all = append(all, r)
	}
	heap.Init(&all)
	for len(all) > 0 {
		first := all[0]
		if !yield(Record{string(first.sortKey[slotSize:]), first.value}, nil) {
			return nil
		}
		switch err := first.next(); {
		case errors.Is(err, io.EOF):
			heap.Pop(&all)
		case err != nil:
			return err
		default:
			heap.Fix(&all, 0)
		}
	}
	return nil
}

// run reads a sorted part of the file.
type run struct {
	number         int
	in             *bufio.Reader
	sortKey, value []byte // of the current record
}

// next goes on to the next record. The error is io.EOF at the end.
func (r *run) next() error {
	var head [lengths]byte
	if _, err := io.ReadFull(r.in, head[:]); err != nil {
		return err
	}
	keySize := binary.BigEndian.Uint32(head[:])
	body := make([]byte, int(keySize)+int(binary.BigEndian.Uint32(head[4:])))
	if _, err := io.ReadFull(r.in, body); err != nil {
		return fmt.Errorf("the file has changed: %v", err) // it must not match io.EOF
	}
	r.sortKey, r.value = body[:keySize:keySize], body[keySize:]
	return nil
}

// runs is a heap with the run of the next record on top.
type runs []*run

func (h runs) Len() int { return len(h) }
func (h runs) Less(i, j int) bool {
	return cmp.Or(bytes.Compare(h[i].sortKey, h[j].sortKey), cmp.Compare(h[i].number, h[j].number)) < 0
}
func (h runs) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *runs) Push(r any)   { *h = append(*h, r.(*run)) }
func (h *runs) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
