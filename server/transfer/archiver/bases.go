package archiver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

// A new base is due when the log since the last one takes as long to replay as the state to load, after a day, or if the cluster map
// asks for one. It is a snapshot that Raft has taken, so a slow store keeps no records in memory.

const (
	basePeriod = 2 * time.Second
	baseAge    = 24 * time.Hour
	// leastReplay is how many bytes of log a small state may have behind its base.
	leastReplay = 256 << 20
	// leastSegmentCost is what fetching an object is worth, in bytes of log.
	leastSegmentCost = 64 << 10
	// auditPeriod is the time between two checks that the store still has the newest base and its segments.
	auditPeriod = time.Hour
	// retryRate is how many bytes per second failing bases may send on average, unless that means a longer pause than mostRetryPause.
	retryRate      = 8 << 20
	mostRetryPause = 5 * time.Minute
)

func replayCost(s archive.Segment) int64 { return max(s.Bytes, leastSegmentCost) }

// errOldSnapshot means that the snapshot for a base is not written yet.
var errOldSnapshot = errors.New("the newest snapshot is too old")

// baseUploader adds bases to a group's timeline during one term of its leader.
type baseUploader struct {
	*replica
	wanted  uint64 // the least index of the base that is due, or 0
	audited time.Time
	asked   int64 // the last request of the cluster map that wanted includes, see placement.Archive.BaseAfter
}

func (b *baseUploader) run(ctx context.Context) {
	task := fmt.Sprintf("the base of group %d", b.log.Group())
	defer b.health.report(ctx, task, nil)
	b.audited = time.Now()
	b.asked = b.cluster.Map().Archive.BaseAfter
	for tasks.Pause(ctx, basePeriod) {
		b.health.report(ctx, task, b.step(ctx))
	}
}

func (b *baseUploader) step(ctx context.Context) error {
	p := b.current()
	if err := b.obeyRequest(ctx, p); err != nil {
		return err
	}
	if b.wanted == 0 && b.due(p) {
		b.wanted = p.End.Index
	}
	if p.Archive == "" || b.wanted == 0 && time.Since(b.audited) < auditPeriod {
		return nil
	}
	store, err := b.open(ctx)
	if err != nil || store.ID != p.Archive {
		return err
	}
	if b.wanted == 0 {
		return b.audit(ctx, store, p)
	}
	return b.upload(ctx, store, p)
}

// obeyRequest adds an entry to the log, so that even an idle group gets a base with a new name and a time after the request.
func (b *baseUploader) obeyRequest(ctx context.Context, p progress) error {
	asked := b.cluster.Map().Archive.BaseAfter
	lacking := b.wanted == 0 && p.Base.Time < asked && asked <= b.logTime()
	if p.Archive == "" || asked == b.asked && !lacking {
		return nil
	}
	if err := b.log.AppendBlank(ctx); err != nil {
		return err
	}
	b.wanted, _ = b.log.Applied()
	b.asked = asked
	return nil
}

func (b *baseUploader) due(p progress) bool {
	if p.End.Index == p.Base.Index {
		return false
	}
	least := int64(leastReplay)
	settings := b.settings()
	if settings.MaxBytes > 0 { // only whole bases with their logs can be pruned
		least = min(least, settings.MaxBytes/4/int64(len(b.cluster.Map().Groups)))
	}
	age := b.logTime() - max(p.Base.Time, p.Base.Began)
	return age > min(baseAge, settings.Keep()).Milliseconds() || p.Replay >= least && p.Replay >= b.log.StateBytes()
}

// audit asks for a base if somebody has deleted objects that the newest state needs.
func (b *baseUploader) audit(ctx context.Context, store *archive.Archive, p progress) error {
	tail, err := store.Tail(ctx, p.End.Group)
	if err != nil {
		return err
	}
	b.audited = time.Now()
	if tail == nil || tail.End.Index < p.End.Index {
		b.health.noteGap(p.End.Group, b.logTime())
		b.wanted = p.End.Index
	}
	return nil
}

func (b *baseUploader) upload(ctx context.Context, store *archive.Archive, p progress) error {
	base, err := b.putBase(ctx, store, p.End.Timeline, func(index uint64) error {
		if index < b.wanted {
			return errOldSnapshot
		}
		return b.awaitLog(ctx, p.End.Timeline, index)
	})
	if errors.Is(err, errOldSnapshot) {
		b.log.TakeSnapshot()
		return nil
	}
	if err != nil {
		return err
	}
	b.wanted = 0
	b.update(func(now *progress) {
		if now.End.Timeline == base.Timeline {
			now.Base = base
			now.Replay -= p.Replay
		}
	})
	return nil
}

// awaitLog waits until the timeline has reached an index. A base beyond its end would look like lost segments.
func (b *baseUploader) awaitLog(ctx context.Context, timeline archive.Timeline, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, uploadPatience)
	defer cancel()
	b.hurry.Send()
	for end := b.current().End; end.Timeline == timeline && ctx.Err() == nil; end = b.current().End {
		if end.Index >= index {
			return nil
		}
		tasks.Pause(ctx, pollPause)
	}
	return errors.New("the upload of the log is behind")
}

// baseFailure postpones the next base. A store that fills up near the end of each would keep a processor busy.
type baseFailure struct {
	err   error
	until time.Time
}

// putBase uploads the newest snapshot, if accept returns nil for its index. A node uploads one at a time.
func (r *replica) putBase(ctx context.Context, store *archive.Archive, timeline archive.Timeline, accept func(index uint64) error) (archive.Position, error) {
	at := archive.Position{Timeline: timeline}
	var failure baseFailure
	select {
	case failure = <-r.baseTurn:
		defer func() { r.baseTurn <- failure }()
	case <-ctx.Done():
		return at, ctx.Err()
	}
	if time.Now().Before(failure.until) {
		return at, failure.err
	}
	size, err := r.sendSnapshot(ctx, store, &at, accept)
	if err == nil {
		r.health.noteUpload(size)
	} else if ctx.Err() == nil {
		pause := min(time.Duration(size/retryRate)*time.Second, mostRetryPause)
		failure = baseFailure{err, time.Now().Add(pause)}
	}
	return at, err
}

// sendSnapshot completes the position, and returns how many bytes it has sent.
func (r *replica) sendSnapshot(ctx context.Context, store *archive.Archive, at *archive.Position, accept func(index uint64) error) (int64, error) {
	snapshot, err := r.log.OpenSnapshot()
	if err != nil {
		return 0, err
	}
	defer snapshot.Close()
	at.Index = snapshot.Index
	at.Fingerprint, err = r.log.Fingerprint(at.Index)
	if err != nil {
		return 0, err
	}
	if err := accept(at.Index); err != nil {
		return 0, err
	}
	var head bytes.Buffer
	if at.Index > 0 {
		at.Time, err = raftfsm.TimeOf(io.TeeReader(snapshot, &head))
		if err != nil {
			return 0, err
		}
	}
	return store.PutBase(ctx, *at, io.MultiReader(&head, snapshot), snapshot.Bytes)
}
