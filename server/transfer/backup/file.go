package backup

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm"
)

// A backup is a line of text and a zstd stream of parts. A part has a length in four bytes, big-endian, and as many bytes. The
// first part is a header in JSON. Then come the parts of each group's snapshot, and an empty one behind them.
//
// Each part is a zstd frame of its own. So an interrupted backup can go on behind its last whole part, see Writer.Resume.
const (
	Magic  = "ringraft backup "
	Format = "1\n"
	// formatRedisSlots is Format for a cluster with op.RedisHash. Programs that would take it for op.XXHash refuse it.
	formatRedisSlots = "2\n"
	maxPart          = 2 * clusterop.MaxConfig // bytes of the longest part
	maxGroups        = 1 << 10
)

// header is the first part of a backup.
type header struct {
	clusterop.Saved
	Hash string `json:"hash"` // for other tools; it follows from the cluster's id
}

// Writer writes a backup.
type Writer struct {
	clusterop.Saved
	Group  int   // of Saved.Groups, which comes next
	Offset int64 // in its snapshot

	out           io.Writer
	zstd          *zstd.Encoder
	plain, packed []byte // the last part; kept for their memory
}

// NewWriter returns a writer to out. Call [Writer.Begin] or [Writer.Resume] next.
func NewWriter(out io.Writer) (*Writer, error) {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithSingleSegment(true))
	return &Writer{out: out, zstd: z}, err
}

// Begin writes what comes before the groups.
func (w *Writer) Begin(saved clusterop.Saved) error {
	w.Saved = saved
	hash := clusterid.Hash(saved.Cluster)
	head, err := json.Marshal(header{saved, hash.String()})
	if err != nil {
		return err
	}
	format := Format
	if hash == op.RedisHash {
		format = formatRedisSlots
	}
	return w.write(Magic+format, head) // at once, so that an interrupted backup has both or nothing
}

// WritePart writes the next part of a group. An empty one ends the group.
func (w *Writer) WritePart(b []byte) error {
	if err := w.write("", b); err != nil {
		return err
	}
	w.advance(len(b))
	return nil
}

// write writes a part, and in front of it what is not packed.
func (w *Writer) write(plain string, part []byte) error {
	w.plain = append(binary.BigEndian.AppendUint32(reuse.Empty(w.plain), uint32(len(part))), part...)
	w.packed = w.zstd.EncodeAll(w.plain, append(reuse.Empty(w.packed), plain...))
	_, err := w.out.Write(w.packed)
	return err
}

// advance notes that a part of a group is in the backup.
func (w *Writer) advance(size int) {
	w.Offset += int64(size)
	if size == 0 {
		w.Group, w.Offset = w.Group+1, 0
	}
}

// Reader reads a backup.
type Reader struct {
	clusterop.Saved
	Shift Shift

	in   *zstd.Decoder
	left int  // bytes of the present part
	end  bool // of the present group
}

var errNoBackup = errors.New("not a Ringraft backup")

// NewReader reads the header of a backup. It refuses other files, and newer formats.
func NewReader(source io.Reader) (*Reader, error) {
	in := bufio.NewReader(source)
	if err := readMagic(in); err != nil {
		return nil, err
	}
	z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(256<<20)) // others need a Close, or leave goroutines
	if err != nil {
		return nil, err
	}
	r := &Reader{in: z}
	if err = r.next(); err == nil {
		head := make([]byte, r.left)
		if _, err = io.ReadFull(z, head); err == nil {
			err = json.Unmarshal(head, &r.Saved)
		}
	}
	if err == nil && (len(r.Groups) == 0 || len(r.Groups) > maxGroups) {
		err = fmt.Errorf("it has %d groups", len(r.Groups))
	}
	r.left = 0
	return r, damaged(err)
}

func readMagic(in io.Reader) error {
	magic := make([]byte, len(Magic)+len(Format))
	if _, err := io.ReadFull(in, magic); err != nil || string(magic[:len(Magic)]) != Magic {
		return errNoBackup
	}
	if format := string(magic[len(Magic):]); format != Format && format != formatRedisSlots {
		return errors.New("the backup has a newer format; use the version that wrote it, or a later one")
	}
	return nil
}

func damaged(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the backup is damaged or cut off: %w", err)
}

// next begins the next part.
func (r *Reader) next() error {
	var size [4]byte
	if _, err := io.ReadFull(r.in, size[:]); err != nil {
		return err
	}
	if r.left = int(binary.BigEndian.Uint32(size[:])); r.left > maxPart {
		return fmt.Errorf("a part of %d bytes is over the limit, %d", r.left, maxPart)
	}
	return nil
}

// Read reads the snapshot of the present group.
func (r *Reader) Read(b []byte) (int, error) {
	if r.left == 0 && !r.end {
		if err := r.next(); err != nil {
			return 0, fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err)
		}
		r.end = r.left == 0
	}
	if r.end {
		return 0, io.EOF
	}
	n, err := r.in.Read(b[:min(len(b), r.left)])
	r.left -= n
	return n, err
}

// Each reads all groups, and checks everything. It calls groupDone after each group, and visit as raftfsm.Read does. Both may be nil.
func (r *Reader) Each(visit func(slot uint16, records []op.Adopted) error, groupDone func(group uint64, c raftfsm.Contents)) error {
	for _, g := range r.Groups {
		r.end = false
		c, err := raftfsm.Read(r, Shifted(clusterid.Hash(r.Cluster), r.Shift.all+r.Shift.byGroup[g.Group], visit))
		if err == nil && c.Hash != clusterid.Hash(r.Cluster) {
			err = fmt.Errorf("its hash is %s, but that of its cluster is %s", c.Hash, clusterid.Hash(r.Cluster))
		}
		if err == nil && !r.end {
			_, err = io.Copy(io.Discard, r) // only the empty part is left
		}
		if err != nil {
			return damaged(fmt.Errorf("group %d: %w", g.Group, err))
		}
		if groupDone != nil {
			groupDone(g.Group, c)
		}
	}
	if n, err := r.in.Read(make([]byte, 1)); n > 0 || !errors.Is(err, io.EOF) {
		return damaged(fmt.Errorf("after the last group: %w", cmp.Or(err, errors.New("there is more data"))))
	}
	return nil
}
