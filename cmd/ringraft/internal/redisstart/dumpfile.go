package redisstart

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/sys/dirsync"
	"github.com/ringraft/ringraft/internal/sys/writeback"
	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/server/transfer/backup"
)

// The first field of a dump says whether a single node has written it, or a node of a larger cluster.
const (
	singleMark = "ringraft-single"
	memberMark = "ringraft-member"
)

// dumpFile implements startup.Dump.
type dumpFile struct {
	cfg    Config
	state  *state
	atStop atomic.Pointer[bool] // the option of SHUTDOWN, or nil
}

func (d *dumpFile) path() string { return filepath.Join(d.cfg.Dir, d.cfg.Files.Dump) }

func (d *dumpFile) SetAtStop(saves bool) { d.atStop.Store(&saves) }

// AtStop is false in a larger cluster. Each restart would copy all its keys, and the last nodes would have no majority for that.
func (d *dumpFile) AtStop(nodes int) bool {
	if chosen := d.atStop.Load(); chosen != nil {
		return *chosen
	}
	return d.cfg.SavePoints() != "" && nodes == 1
}

// defaultSavePoints are those of a Redis without the directive save.
const defaultSavePoints = "3600 1 300 100 60 10000"

// Points follows the defaults of Redis only if a dump exists. A job could copy that for ever, but it notices a missing one.
func (d *dumpFile) Points() (points []startup.SavePoint) {
	numbers := d.cfg.SavePoints()
	if _, err := os.Stat(d.path()); err == nil && !d.cfg.HasSave() {
		numbers = defaultSavePoints
	}
	for pair := range slices.Chunk(strings.Fields(numbers), 2) {
		seconds, _ := strconv.ParseUint(pair[0], 10, 32) // they are digits, and too many become the highest number
		changes, _ := strconv.ParseUint(pair[1], 10, 64)
		points = append(points, startup.SavePoint{Age: time.Duration(seconds) * time.Second, Changes: changes})
	}
	return points
}

func (d *dumpFile) Settings() map[string]string {
	return map[string]string{"dir": d.cfg.Dir, "dbfilename": d.cfg.Files.Dump}
}

func (d *dumpFile) Write(ctx context.Context, c *client.Client) error {
	unfinished := filepath.Join(d.cfg.Dir, "temp-"+d.cfg.Files.Dump+".part")
	found, err := d.export(ctx, c, unfinished)
	if err == nil {
		err = d.install(unfinished)
	}
	if err != nil {
		_ = os.Remove(unfinished) // the next one overwrites it
		err = fmt.Errorf("writing %s: %w", d.path(), err)
		d.cfg.Logger.Warn("the dump is not saved; the data directory has all keys", "err", err) // BGSAVE has no reply for it
		return err
	}
	d.cfg.Logger.Info("DB saved on disk", "file", d.path(), "keys", found.Keys) // tools wait for these words of Redis
	if note := found.NativeNote(); note != "" {
		d.cfg.Logger.Warn(note, "file", d.path())
	}
	return nil
}

func (d *dumpFile) export(ctx context.Context, c *client.Client, path string) (backup.Exported, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return backup.Exported{}, err
	}
	defer f.Close()
	if old, err := os.Stat(d.path()); err == nil {
		_ = f.Chmod(old.Mode().Perm()) // for the jobs that read it. Some file systems have no modes
	}
	begin, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	saved, err := direct.Of(c).Save(begin)
	if err != nil {
		return backup.Exported{}, err
	}
	to := rdb.NewWriter(writeback.NewWriter(writeback.Config{File: f}), rdb.Redis)
	if d.cfg.Alone {
		to.Annotate(singleMark, "1")
	} else {
		to.Annotate(memberMark, "1")
	}
	to.Annotate("ctime", strconv.FormatInt(saved.Time/1000, 10))
	found, err := backup.Export{Client: c, Saved: saved}.WriteDump(ctx, to)
	if err != nil {
		return found, err
	}
	return found, f.Sync()
}

// install records the new file before it replaces the old one. So the node knows whichever a crash leaves.
func (d *dumpFile) install(unfinished string) error {
	written, err := fingerprint(unfinished)
	if err != nil {
		return err
	}
	d.state.mu.Lock()
	defer d.state.mu.Unlock()
	known := d.state.Known
	known.Fingerprints = append(known.Fingerprints, written)
	if err := d.state.save(); err != nil {
		return err
	}
	replaced, _ := fingerprint(d.path()) // there may be none
	if err := os.Rename(unfinished, d.path()); err != nil {
		return err
	}
	if err := dirsync.Sync(d.cfg.Dir); err != nil {
		return err
	}
	known.Fingerprints = slices.DeleteFunc(known.Fingerprints, func(old string) bool { return old == replaced && old != written })
	return d.state.save()
}
