package archive

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"io"
	"iter"
)

// packedSegment is a segment as the store has it. Its entries may need many times that memory, so they are read one by one.
type packedSegment struct {
	Segment
	archive *Archive
	object  []byte
}

// packedSegments fetches ahead, within the reader's memory.
func (r *Reader) packedSegments(ctx context.Context, segments []Segment) iter.Seq2[packedSegment, error] {
	scale := aheadBytes / r.Guard.Buffer(aheadBytes)
	return fetchAhead(ctx, segments, func(s Segment) int64 { return scale * s.size }, r.fetchPacked)
}

func (a *Archive) fetchPacked(ctx context.Context, s Segment) (packedSegment, error) {
	source, err := a.get(ctx, s.name())
	if err != nil {
		return packedSegment{}, err
	}
	defer source.Close()
	object := bytes.NewBuffer(make([]byte, 0, min(s.size, maxCommand)+bytes.MinRead))
	_, err = object.ReadFrom(io.LimitReader(source, 2*maxCommand))
	return packedSegment{s, a, object.Bytes()}, cmp.Or(err, ctx.Err())
}

// each visits the entries, and returns the segment's digest. Damage may show after some entries, which are then intact.
func (s packedSegment) each(visit func(logEntry) error) (digest uint64, err error) {
	var refusal error // is no damage
	err = s.archive.unpack(s.name(), bytes.NewReader(s.object), func(content *bufio.Reader) (err error) {
		digest, err = scanSegment(content, s.Segment, func(e logEntry) error {
			refusal = visit(e)
			return refusal
		})
		return err
	})
	if refusal != nil {
		return 0, refusal
	}
	return digest, err
}
