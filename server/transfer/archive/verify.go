package archive

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
)

// Report is the result of [Reader.Verify].
type Report struct {
	Bases   int64 `json:"bases"`
	Points  int64 `json:"points"`
	Entries int64 `json:"entries"`
	Digests int64 `json:"digests"` // that were compared
	// Spans are the times that can be restored in spite of the problems.
	Spans    []Span   `json:"restorable"`
	Problems []string `json:"problems"`
}

// checkpoint is a digest that a replay must meet.
type checkpoint struct {
	Mark
	object string
}

// verifier replays a whole archive.
type verifier struct {
	*Reader
	report      Report
	checkpoints map[*chain][]checkpoint // that are left, by index
}

// Verify replays the log from each base to the next, and compares the digests of all segments, points and bases. Damage is no error: the
// report has it.
func (r *Reader) Verify(ctx context.Context) (Report, error) {
	if err := r.listAll(ctx); err != nil {
		return Report{}, err
	}
	v := &verifier{Reader: r, checkpoints: map[*chain][]checkpoint{}}
	v.report.Problems = append([]string{}, r.missing()...)
	if err := v.readPoints(ctx); err != nil {
		return Report{}, err
	}
	for _, ch := range r.catalog.chains {
		if err := v.verifyChain(ctx, ch); err != nil {
			return Report{}, err
		}
	}
	if len(v.report.Problems) > 0 {
		if err := r.listAll(ctx); err != nil {
			return Report{}, err
		}
	}
	v.report.Spans = append([]Span{}, r.calendar.wallSpans(r.catalog.spans)...)
	return v.report, nil
}

// tolerate adds damage to the report, and returns any other error.
func (v *verifier) tolerate(err error) error {
	isNew := v.damage.noteError(err)
	if isNew {
		v.report.Problems = append(v.report.Problems, err.Error())
	}
	if isDamage(err) {
		return nil
	}
	return err
}

func (v *verifier) readPoints(ctx context.Context) error {
	configs := map[int64]bool{}
	for p, err := range fetchAhead(ctx, v.catalog.points, func(p PointName) int64 { return p.size }, v.readPoint) {
		if err == nil {
			err = v.addCheckpoints(p)
		}
		if err == nil && !configs[p.Config] {
			configs[p.Config] = true
			_, err = v.readConfig(ctx, p)
		}
		if err := v.tolerate(err); err != nil {
			return err
		}
	}
	for _, all := range v.checkpoints {
		slices.SortFunc(all, func(a, b checkpoint) int { return cmp.Compare(a.Index, b.Index) })
	}
	return nil
}

func (v *verifier) addCheckpoints(p Point) error {
	v.report.Points++
	for _, m := range p.Marks {
		ch := v.catalog.chainOf(m)
		if ch == nil {
			return &DamageError{p.name(), fmt.Errorf("%s lacks its entry %d", m.logFolder(), m.Index)}
		}
		v.checkpoints[ch] = append(v.checkpoints[ch], checkpoint{m, p.name()})
	}
	return nil
}

// verifyChain replaces the replayed state by each base in turn, so that only one is in memory.
func (v *verifier) verifyChain(ctx context.Context, ch *chain) error {
	var digest uint64 // of the replay at the next base, or 0
	for i, base := range ch.bases {
		end := uint64(math.MaxUint64 - 1)
		if i+1 < len(ch.bases) {
			end = ch.bases[i+1].Index
		}
		next, err := v.verifyFrom(ctx, ch, base, digest, end)
		if err := v.tolerate(err); err != nil {
			return err
		}
		digest = next
	}
	return nil
}

// verifyFrom returns the digest at the index end.
func (v *verifier) verifyFrom(ctx context.Context, ch *chain, base Base, digest, end uint64) (uint64, error) {
	segments := ch.between(base.Index, untilIndex(end))
	v.plan(base, segments)
	p, err := v.newReplay(ctx, base)
	if err != nil {
		return 0, err
	}
	defer func() {
		v.report.Bases++
		v.report.Entries += p.entries
		v.report.Digests += p.digests
	}()
	if err := p.compare(base.name(), digest); err != nil {
		return 0, err
	}
	comparePoints := func(next uint64, _ int64) error {
		for len(v.checkpoints[ch]) > 0 && v.checkpoints[ch][0].Index < next {
			c := v.checkpoints[ch][0]
			v.checkpoints[ch] = v.checkpoints[ch][1:]
			if c.Index >= base.Index {
				_ = v.tolerate(p.compare(c.object, c.Digest)) // it can only be damage
			}
		}
		return nil
	}
	if err := p.advance(ctx, segments, untilIndex(end), comparePoints); err != nil {
		return 0, err
	}
	return p.state.Mark().Digest, comparePoints(end+1, 0)
}
