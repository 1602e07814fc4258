package redisstart

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/migrate"
	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/server/transfer"
)

// loader imports Redis's files once.
type loader struct {
	cfg     Config
	state   *state
	repeats bool // an earlier load may have left keys
}

// decide sets state.Loading.
func (l *loader) decide(isNew bool) error {
	if !isNew && l.state.Loading == "" {
		l.logUnloaded("the data directory is not new; ringraft import loads the file")
		return nil
	}
	path, err := find(l.cfg.Dir, l.cfg.Files)
	switch {
	case err != nil:
		return err
	case path == "" && l.state.Loading != "":
		return fmt.Errorf("the load of %s has not finished, and there is no file to load now: bring it back, or delete %s to start empty", l.state.Loading, l.cfg.Data)
	case path == "":
		l.logUnloaded("check appendonly, appendfilename and dbfilename, and then delete " + l.cfg.Data)
	case !l.cfg.Alone && isWrittenByMember(path):
		l.keepUnloaded(path)
		return nil
	case !l.cfg.Alone:
		return fmt.Errorf("only a single node loads %s: move the file away, start the cluster, and run ringraft import", path)
	case isOutdated(path, l.dumpPath()):
		return fmt.Errorf("%s lacks the writes that Ringraft has saved in %s since. To load the dump, start with appendonly no. "+
			"To load the older keys, move the dump away", path, l.dumpPath())
	}
	l.state.Loading = path
	l.repeats = !isNew
	return nil
}

// keepUnloaded is for the dump of a node that has lost its data, and gets it from the others. If they have lost theirs too, the next SAVE
// must not destroy the last copy.
func (l *loader) keepUnloaded(path string) {
	kept := path + ".unloaded"
	err := os.Link(path, kept)
	for n := 2; errors.Is(err, fs.ErrExist) && !isSameFile(path, kept); n++ {
		kept = fmt.Sprint(path, ".unloaded-", n)
		err = os.Link(path, kept)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) { // some file systems have no links
		kept = path
	}
	l.cfg.Logger.Warn("this node's dump is not loaded; if all nodes have lost their data, load it with ringraft import before the next SAVE", "file", kept)
}

func isSameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

func (l *loader) logUnloaded(why string) {
	path := AnyFile(l.cfg.Dir)
	switch {
	case path == "":
	case l.state.Loaded != "" || l.state.Known != nil && len(l.state.Known.Fingerprints) > 0:
		l.cfg.Logger.Info("the data directory has the keys, so Redis's files are not read; SAVE and BGSAVE write the dump", "file", path)
	default:
		l.cfg.Logger.Warn("a file of Redis is not loaded: "+why, "file", path)
	}
}

func (l *loader) dumpPath() string { return filepath.Join(l.cfg.Dir, l.cfg.Files.Dump) }

func (l *loader) isDump() bool { return l.state.Loading == l.dumpPath() }

// load calls evict to turn eviction on, unless that is nil.
func (l *loader) load(ctx context.Context, node startup.Node, evict func(context.Context) error) error {
	l.cfg.Logger.Info("loading Redis's data", "file", l.state.Loading)
	if l.repeats {
		if err := errors.Join(run(ctx, node, "FLUSHALL", "SYNC"), run(ctx, node, "FUNCTION", "FLUSH")); err != nil {
			return fmt.Errorf("deleting the keys of an unfinished load: %w", err)
		}
	}
	native, err := connect(ctx, node)
	if err != nil {
		return err
	}
	defer native.Close()
	front := migrate.Server{Address: node.Redis.Addr().String(), Dialer: node.Redis}
	cluster, err := migrate.OpenCluster(ctx, native, front, func(note string) { l.cfg.Logger.Info(note) })
	if err != nil {
		return err
	}
	counts, err := l.importListingEvictions(ctx, cluster, evict)
	if err != nil {
		return withMemoryAdvice(err)
	}
	l.cfg.Logger.Info("Redis's data is loaded", "keys", counts.Keys, "expired", counts.Expired, "commands", counts.Commands)
	l.warnOfEvictions(counts.Evicted)
	l.state.Loaded = l.state.Loading
	l.state.Loading = ""
	return l.state.save()
}

func (l *loader) paths() ([]string, error) {
	if l.isDump() {
		return []string{l.state.Loading}, checkDump(l.state.Loading)
	}
	return migrate.FilesAt(l.state.Loading)
}

func (l *loader) importFiles(ctx context.Context, cluster *migrate.Cluster, evict func(context.Context) error) (migrate.Imported, error) {
	paths, err := l.paths()
	if err != nil {
		return migrate.Imported{}, err
	}
	job := migrate.Import{
		Paths: paths, Evict: evict, Disposable: true, OnlyDump: l.isDump(),
		Progress: func(phase string) io.Writer { return newProgressLog(l.cfg.Logger, phase, paths) },
	}
	counts, err := job.Run(ctx, cluster)
	if l.isDump() || !l.cfg.Files.LoadTruncated || !errors.Is(err, io.ErrUnexpectedEOF) {
		return counts, err
	}
	// The importer has stored nothing, because it checks all files first. As in Redis, only the last one may be cut off.
	last := paths[len(paths)-1]
	complete := filepath.Join(l.cfg.Data, "truncated.aof")
	defer os.Remove(complete)
	length, err := copyComplete(last, complete)
	if err != nil {
		return counts, err
	}
	job.Paths[len(paths)-1] = complete
	counts, err = job.Run(ctx, cluster)
	if err == nil {
		l.cfg.Logger.Warn("the append-only file is cut off, and was loaded up to its last complete command", "file", last, "offset", length)
	}
	return counts, err
}

// withMemoryAdvice replaces the importer's advice, which needs a running cluster.
func withMemoryAdvice(err error) error {
	if !errors.Is(err, transfer.ErrTooSmall) {
		return err
	}
	problem, _, _ := strings.Cut(err.Error(), "; ")
	return errors.New(problem + "; raise maxmemory or the process's memory (RINGRAFT_MEMORY), and start again")
}
