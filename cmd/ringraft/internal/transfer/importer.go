package transfer

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/transfer"
)

const (
	// importPatience outlasts the restart of a majority.
	importPatience = 50 * time.Second
	// importPause is how long a line of a slow pipe may wait for others. It is also the time between two looks for evictions.
	importPause = 500 * time.Millisecond
	// An input with fewLines per importPause is slow.
	fewLines = 1000
	// readAhead is how many lines are parsed in advance. Each may have 16 MiB.
	readAhead = 16
	// The lines of a collection are joined up to joinedElements and joinedBytes, since each further part costs a commit.
	joinedElements = 8000
	joinedBytes    = 512 << 10
)

// importCounts is what an import prints at its end.
type importCounts struct {
	Lines   int64 `json:"lines"`             // from the first of the file, without a gap, that are done
	Stored  int64 `json:"stored"`            // records
	Failed  int64 `json:"failed"`            // lines
	Expired int64 `json:"expired,omitempty"` // records that were left out
}

// importer passes the lines of a file to a loader, and knows which of them are done.
type importer struct {
	loader     *transfer.Loader
	limits     op.Limits
	skip       int64 // lines
	report     func(line int64, err error)
	watch      func(context.Context) error // is called now and then; its error ends the import
	hasExpired func(recordfile.Entry) bool
	expiredKey string // whose further lines are left out too

	// The last part that was read, if its next line may join it.
	held      transfer.Key
	heldLines []int64

	mu      sync.Mutex // guards the rest, and report
	done    watermark
	joined  map[int64][]int64 // the earlier lines of a part, by its last line
	stored  int64
	failed  int64
	expired int64
}

// newImporter completes cfg.
func newImporter(cfg transfer.LoaderConfig, skip int64, report func(line int64, err error)) *importer {
	im := &importer{limits: cfg.Map.Limits(), skip: skip, report: report, done: newWatermark(skip), joined: map[int64][]int64{}}
	im.watch = func(context.Context) error { return nil }
	im.hasExpired = func(recordfile.Entry) bool { return false }
	cfg.Patience = importPatience
	cfg.Done = im.finish
	im.loader = transfer.NewLoader(cfg)
	return im
}

func (im *importer) counts() importCounts {
	im.mu.Lock()
	defer im.mu.Unlock()
	return importCounts{Lines: im.done.reached, Stored: im.stored, Failed: im.failed, Expired: im.expired}
}

// run imports the entries of a file. It ends with the file, with ctx, or if the cluster cannot be written to, and returns that error. A
// line that fails alone is only reported.
func (im *importer) run(ctx context.Context, file iter.Seq2[recordfile.Entry, error]) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer im.loader.Close()
	entries := make(chan recordfile.Entry, readAhead)
	ended := make(chan error, 1)
	go func() { ended <- readEntries(ctx, file, entries) }() // a read of the file that blocks outlasts ctx
	pause := time.NewTicker(importPause)
	defer pause.Stop()
	for added := 0; ; {
		var err error
		select {
		case e, more := <-entries:
			if !more {
				return errors.Join(im.flush(ctx), <-ended)
			}
			added++
			err = im.add(ctx, e)
		case <-pause.C:
			err = im.pause(ctx, added < fewLines && len(entries) == 0)
			added = 0
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
	}
}

// pause stores the waiting lines if the input is too slow to fill a batch soon.
func (im *importer) pause(ctx context.Context, slowInput bool) error {
	if slowInput {
		if err := im.flush(ctx); err != nil {
			return err
		}
	}
	return im.watch(ctx)
}

// readEntries closes entries at the end.
func readEntries(ctx context.Context, file iter.Seq2[recordfile.Entry, error], entries chan<- recordfile.Entry) error {
	defer close(entries)
	for e, err := range file {
		if err != nil {
			return err
		}
		select {
		case entries <- e:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// isWanted reports whether an entry is a record or an error, behind the skipped lines.
func isWanted(e recordfile.Entry, skip int64) bool {
	return e.Line > skip && (e.Key != "" || e.Err != nil)
}

func (im *importer) add(ctx context.Context, e recordfile.Entry) error {
	wanted := isWanted(e, im.skip) && !im.leavesOut(e)
	im.begin(e, wanted)
	if !wanted {
		return nil
	}
	if e.Err != nil {
		im.finish(e.Line, e.Err)
		return nil
	}
	k := e.AsKey()
	if err := transfer.Check(k, im.limits); err != nil {
		im.finish(e.Line, err)
		return nil
	}
	if im.joins(k) {
		_ = im.held.Join(k.Part) // it never fails
		im.held.TTL = k.TTL
		im.heldLines = append(im.heldLines, e.Line)
		return nil
	}
	if err := im.addHeld(ctx); err != nil {
		return err
	}
	if k.More && k.Type != rdb.String {
		im.held = k
		im.heldLines = []int64{e.Line}
		return nil
	}
	return im.loader.Add(ctx, k, e.Line)
}

// leavesOut counts a record that has expired. One whose first line was stored must get its last one, which has its end.
func (im *importer) leavesOut(e recordfile.Entry) bool {
	if e.Err != nil || !im.hasExpired(e) {
		im.expiredKey = ""
		return false
	}
	if e.Part != nil && e.Part.From != 0 {
		return e.Key == im.expiredKey
	}
	im.expiredKey = e.Key
	im.mu.Lock()
	defer im.mu.Unlock()
	im.expired++
	return true
}

func (im *importer) joins(k transfer.Key) bool {
	held := im.held
	if held.Part == nil || !held.More || k.From == 0 || k.From != held.From+held.Len() {
		return false
	}
	sameKey := k.DB == held.DB && k.Type == held.Type && bytes.Equal(k.Key, held.Key)
	return sameKey && held.Len()+k.Len() <= joinedElements && held.Size()+k.Size() <= joinedBytes
}

func (im *importer) addHeld(ctx context.Context) error {
	k := im.held
	if k.Part == nil {
		return nil
	}
	im.held = transfer.Key{}
	last := len(im.heldLines) - 1
	im.mu.Lock()
	im.joined[im.heldLines[last]] = append(im.joined[im.heldLines[last]], im.heldLines[:last]...)
	im.mu.Unlock()
	return im.loader.Add(ctx, k, im.heldLines[last])
}

func (im *importer) flush(ctx context.Context) error {
	if err := im.addHeld(ctx); err != nil {
		return err
	}
	return im.loader.Flush(ctx)
}

// begin notes how far the file has been read. If the entry is wanted, its line is not done until finish.
func (im *importer) begin(e recordfile.Entry, wanted bool) {
	im.mu.Lock()
	defer im.mu.Unlock()
	if wanted {
		im.done.hold(e.Line)
	}
	im.done.pass(e.Lines)
}

// finish notes that a record of the line is stored, or why it is not.
func (im *importer) finish(line int64, err error) {
	im.mu.Lock()
	defer im.mu.Unlock()
	for _, earlier := range im.joined[line] {
		im.finishLocked(earlier, err)
	}
	delete(im.joined, line)
	im.finishLocked(line, err)
}

func (im *importer) finishLocked(line int64, err error) {
	im.done.release(line)
	if err == nil {
		im.stored++
		return
	}
	im.failed++
	if refusal, ok := errors.AsType[*transfer.RefusalError](err); ok {
		err = refusal.Err // the line names the key
	}
	im.report(line, err)
}
