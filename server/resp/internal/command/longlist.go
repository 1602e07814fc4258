package command

import (
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Commands that return most of a large collection read it in parts, so that their memory does not grow with it. All parts show one version.
// See docs/decisions/0119-invalidation.md.

const (
	// longList is from how many elements on a list is read in parts. If its reply is known to be long, fewElements are enough.
	longList    = 1 << 16
	fewElements = 2
	// sharedPart is how many elements a part has at most while its command shares a transaction with others.
	sharedPart = 256
	// partBytes is the size at which the parts stop growing.
	partBytes = 1 << 20
	// wholeBytes is how many bytes of pages a command reads in one go. Beyond that, it begins again in parts.
	wholeBytes = 4 << 20
)

// listReader is a command that can be read in parts.
type listReader struct {
	size string // the command that counts the elements
	// read appends the reply for a collection of that size. It returns false for arguments that need no parts.
	read func(t *Tx, q Request, size int, r *wire.Reply) (handled bool, err error)
}

// isLongList reports whether so many elements are read in parts.
func (t *Tx) isLongList(elements int) bool {
	return elements >= longList || elements >= fewElements && (t.hasLongReply || t.Collections().LargeAnswer())
}

// replyList answers a command with a listReader. replyWhole does that without parts.
func (t *Tx) replyList(q Request, r *wire.Reply, replyWhole func()) error {
	handled, err := t.replyLongList(q, r)
	if handled {
		return err
	}
	fits := t.Collections().ReadWithin(wholeBytes, replyWhole)
	if fits {
		return nil
	}
	t.hasLongReply = true
	handled, err = t.replyLongList(q, r)
	t.hasLongReply = false
	if !handled {
		replyWhole()
	}
	return err
}

// replyLongList answers a command with a listReader, unless its list is short.
func (t *Tx) replyLongList(q Request, r *wire.Reply) (handled bool, err error) {
	if len(q.Args) > 1 && !t.mayBeLongRange(q) || !t.Collections().HasPages(q.Args[0]) {
		return false, nil
	}
	res := t.Run(op.Elements{Key: q.Args[0], Name: []byte(q.list.size)})
	if res.Err != nil || !t.isLongList(int(res.Number)) {
		return false, nil
	}
	t.Alone()
	return q.list.read(t, q, int(res.Number), r)
}

// readPart executes one of many reads of a collection, and returns the answer with its size in bytes.
func (t *Tx) readPart(o op.Elements) (a collection.Answer, size int, err error) {
	if t.Context().Err() != nil {
		return a, 0, wire.ErrLate
	}
	t.Trim()
	res := t.run(o)
	t.Collections().TrimPages(o.Key)
	a, failure := res.ElementsHere()
	if failure != nil {
		return a, 0, wire.ErrorOf(failure)
	}
	return a, len(res.Detail), nil
}

// readNextPart executes a read of about count elements, and sets count for the next part.
func (t *Tx) readNextPart(count *int, key []byte, name string, args ...[]byte) (collection.Answer, error) {
	if *count > sharedPart {
		t.Alone()
	}
	a, size, err := t.readPart(op.Elements{Key: key, Name: []byte(name), Args: args})
	*count = min(4**count, *count*partBytes/(size+1)+1, lookupMembers)
	return a, err
}

// scanParts yields the elements of a set or hash, or one error.
func (t *Tx) scanParts(key []byte, scan string) iter.Seq2[[][]byte, error] {
	return func(yield func([][]byte, error) bool) {
		cursor := 0
		count := 1
		for {
			a, err := t.readNextPart(&count, key, scan, digits(cursor), digits(count))
			cursor = int(a.Number)
			if !yield(a.List, err) || cursor == 0 {
				return
			}
		}
	}
}

// rangeParts yields the elements of a list or sorted set, or one error. read is the command for a range of positions.
func (t *Tx) rangeParts(key []byte, read string) iter.Seq2[[][]byte, error] {
	return func(yield func([][]byte, error) bool) {
		count := 1
		for first := 0; ; {
			next := first + count
			a, err := t.readNextPart(&count, key, read, digits(first), digits(next-1))
			if !yield(a.List, err) || first+len(a.List) < next {
				return
			}
			first = next
		}
	}
}

func digits(n int) []byte { return strconv.AppendInt(nil, int64(n), 10) }

func readMembers(t *Tx, q Request, size int, r *wire.Reply) (bool, error) {
	if size >= longList {
		t.Locking().ExpectMembers(q.Args[0])
	}
	members := r.Gather()
	defer members.Release()
	for part, err := range t.scanParts(q.Args[0], "sscan") {
		if err != nil {
			return true, err
		}
		members.Each(part, members.Bulk)
		members.Added(len(part))
	}
	r.Set(members.Len())
	r.Elements(members)
	return true, nil
}

func readFields(t *Tx, q Request, _ int, r *wire.Reply) (bool, error) {
	fields := r.Gather()
	defer fields.Release()
	for part, err := range t.scanParts(q.Args[0], "hscan") {
		if err != nil {
			return true, err
		}
		for pair := range slices.Chunk(part, 2) {
			if q.Name != "hvals" {
				fields.Bulk(pair[0])
			}
			if q.Name != "hkeys" {
				fields.Bulk(pair[1])
			}
			fields.Added(1)
		}
	}
	if q.Name == "hgetall" {
		r.Dict(fields.Len())
	} else {
		r.Array(fields.Len())
	}
	r.Elements(fields)
	return true, nil
}

// readRange is for a range of positions or scores.
func readRange(t *Tx, q Request, size int, r *wire.Reply) (bool, error) {
	first, end, _ := ranksOf(q.Args[1:], size)
	if isByScore(q) {
		first = 0
		end = t.countByScore(q)
	}
	if !t.isLongList(end - first) {
		return false, nil
	}
	elements := r.Gather()
	defer elements.Release()
	for count := 1; first < end && !elements.Over; {
		next := min(first+count, end)
		a, err := t.readNextPart(&count, q.Args[0], q.Name, partOfRange(q, first, next)...)
		if err != nil {
			return true, err
		}
		start := len(elements.B)
		RenderAnswer(&elements.Reply, &a)
		elements.CutHead(start)
		if r.Proto < 3 { // a score is an element of its own
			elements.Added(len(a.List))
		} else {
			elements.Added(next - first)
		}
		first = next
	}
	r.Gathered(elements)
	return true, nil
}

// partOfRange returns the arguments behind the key for the elements from first to end.
func partOfRange(q Request, first, end int) [][]byte {
	if isByScore(q) {
		return slices.Concat(q.Args[1:], [][]byte{[]byte("limit"), digits(first), digits(end - first)})
	}
	return append([][]byte{digits(first), digits(end - 1)}, q.Args[3:]...)
}

func isByScore(q Request) bool {
	return strings.HasSuffix(q.Name, "byscore") || hasOption(q.Args[3:], "byscore")
}

// countByScore returns 0 for invalid bounds.
func (t *Tx) countByScore(q Request) int {
	bounds := slices.Clone(q.Args[1:3])
	if q.Name == "zrevrangebyscore" || hasOption(q.Args[3:], "rev") {
		slices.Reverse(bounds)
	}
	return int(t.Run(op.Elements{Key: q.Args[0], Name: []byte("zcount"), Args: bounds}).Number)
}

// mayBeLongRange saves the count of the elements for most ranges.
func (t *Tx) mayBeLongRange(q Request) bool {
	if isByScore(q) {
		return !hasOption(q.Args[3:], "limit")
	}
	first, end, byRank := ranksOf(q.Args[1:], math.MaxInt32)
	return byRank && t.isLongList(end-first)
}

// ranksOf returns the positions that the arguments behind a key ask for, without end. ok is false for another kind of range.
func ranksOf(args [][]byte, size int) (first, end int, ok bool) {
	start, isStart := number.ParseInteger(args[0])
	stop, isStop := number.ParseInteger(args[1])
	otherKind := slices.ContainsFunc(args[2:], func(option []byte) bool { return !is(option, "withscores") && !is(option, "rev") })
	if start < 0 {
		start += int64(size)
	}
	if stop < 0 {
		stop += int64(size)
	}
	return int(max(start, 0)), int(min(max(stop, -1), int64(size-1))) + 1, isStart && isStop && !otherKind
}

// replyLongCombination answers SUNION, SINTER or SDIFF, unless the sets that it must read whole are short.
func (x *combination) replyLongCombination(t *Tx, r *wire.Reply) (handled bool, err error) {
	sets, err := x.operands(t, false)
	firstLong := slices.IndexFunc(sets, func(set operand) bool { return set.size >= longList })
	if err != nil || firstLong < 0 || firstLong > 0 && x.kind != "union" {
		return false, nil
	}
	t.Locking().ExpectMembers(sets[firstLong].key)
	members := r.Gather()
	defer members.Release()
	switch x.kind {
	case "union":
		err = x.gatherUnion(t, members, sets[:firstLong], sets[firstLong:])
	case "inter":
		err = t.gatherSet(members, sets[0], func(reader *setReader, part []scored) ([]scored, error) { return x.intersect(reader, part, sets[1:]) })
	default:
		err = t.gatherSet(members, sets[0], func(reader *setReader, part []scored) ([]scored, error) {
			return subtract(reader, &scoredSet{list: part}, sets[1:])
		})
	}
	r.Set(members.Len())
	r.Elements(members)
	return true, err
}

// gatherUnion keeps the short sets in memory, and looks up the members of each long one in those before it.
func (x *combination) gatherUnion(t *Tx, members *wire.Gathered, short, long []operand) error {
	reader := newSetReader(t)
	defer reader.release()
	if err := x.unite(reader, short); err != nil {
		return err
	}
	gatherScored(members, reader.result.list)
	isUnited := func(e scored) bool {
		_, found := reader.result.find(e.member)
		return found
	}
	for i, set := range long {
		err := t.gatherSet(members, set, func(reader *setReader, part []scored) ([]scored, error) {
			return subtract(reader, &scoredSet{list: slices.DeleteFunc(part, isUnited)}, long[:i])
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// gatherSet adds the members of a set that pass a filter.
func (t *Tx) gatherSet(members *wire.Gathered, set operand, filter func(*setReader, []scored) ([]scored, error)) error {
	t.Alone()
	for names, err := range t.scanParts(set.key, "sscan") {
		if err != nil {
			return err
		}
		reader := newSetReader(t)
		part, err := filter(reader, scoredOnce(names))
		reader.release()
		if err != nil {
			return err
		}
		gatherScored(members, part)
	}
	return nil
}

// appendMembers lets the members wait in a file if they have many bytes.
func appendMembers(r *wire.Reply, members [][]byte) {
	size := 0
	for _, member := range members {
		size += len(member)
	}
	if size <= wholeBytes {
		r.Each(members, r.Bulk)
		return
	}
	gathered := r.Gather()
	defer gathered.Release()
	for _, member := range members {
		gathered.Bulk(member)
		gathered.Added(1)
	}
	r.Elements(gathered)
}

func gatherScored(members *wire.Gathered, list []scored) {
	for _, e := range list {
		members.Bulk(e.member)
		members.Added(1)
	}
}
