package redisstart

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/migrate"
)

// Only the first start loads Redis's files. If another file lies there later, somebody expects its keys: Redis has run meanwhile, a
// backup was put back, or two instances share dir. The node's own keys would be the wrong ones, so it refuses to start.
// A dump that its own cluster has sent is no such file: jobs write one into dir at any time.

// sampleBytes of each end of a file go into its fingerprint. A dump ends with its checksum, and an append-only file grows.
const sampleBytes = 64 << 10

// knownFiles says what the data directory belongs to.
type knownFiles struct {
	Dump string `json:"dbfilename"`
	Port int    `json:"port"`
	// Fingerprints are of the files that were there at the first start, or that the node has written.
	Fingerprints []string `json:"fingerprints,omitempty"`
	// NamesCluster says that the program of the last start names its cluster in the dumps that it sends.
	NamesCluster bool `json:"dumps_name_cluster,omitempty"`
}

// checkFiles refuses files that the node does not know. Otherwise it updates s.Known.
func checkFiles(cfg Config, s *state, isNew bool) error {
	path, _ := find(cfg.Dir, cfg.Files) // no load needs a file that cannot be found
	hasServed := !isNew && s.Loading == ""
	if hasServed {
		adoptOldDump(cfg, s.Known)
		if err := checkKnown(cfg, s.Known, path); err != nil {
			return err
		}
	}
	present := fingerprints(cfg)
	if hasServed && s.Known != nil { // the file that appendonly does not choose may be unknown, and must stay so
		present = slices.DeleteFunc(present, func(found string) bool { return !slices.Contains(s.Known.Fingerprints, found) })
	}
	s.Known = &knownFiles{Dump: cfg.Files.Dump, Port: cfg.Port, Fingerprints: present, NamesCluster: true}
	return nil
}

// adoptOldDump records a dump that the node may have sent before its upgrade from release 1.3.0.
func adoptOldDump(cfg Config, known *knownFiles) {
	dump := filepath.Join(cfg.Dir, cfg.Files.Dump)
	if known == nil || known.NamesCluster || !isSentByOldRelease(dump) {
		return
	}
	found, err := fingerprint(dump)
	if err == nil && !slices.Contains(known.Fingerprints, found) {
		known.Fingerprints = append(known.Fingerprints, found)
		warnOfSentDump(cfg, dump)
	}
}

// warnOfSentDump is for an operator who has put that dump back, and expects its keys.
func warnOfSentDump(cfg Config, path string) {
	cfg.Logger.Warn("a dump that Ringraft has sent is not loaded, and the node keeps its keys; to go back to the dump, run ringraft import --replace", "file", path)
}

// isOutdated reports whether a node has written the dump after the file to load. That file then lacks all the node's writes.
func isOutdated(path, dump string) bool {
	paths, _ := migrate.FilesAt(path) // the load reports the error
	return len(paths) > 0 && hasMark(dump, singleMark) && lastChange(dump).After(lastChange(paths...))
}

func checkKnown(cfg Config, known *knownFiles, path string) error {
	if known != nil && known.Dump != cfg.Files.Dump && known.Port != cfg.Port {
		return fmt.Errorf("%s has the keys of the instance with port %d and dbfilename %s; give each instance its own dir or RINGRAFT_DATA, "+
			"or change only one of these directives at a time", cfg.Data, known.Port, known.Dump)
	}
	if path == "" || isEmpty(path) || !cfg.Alone && isWrittenByMember(path) {
		return nil
	}
	found, err := fingerprint(path)
	if err != nil {
		return fmt.Errorf("comparing Redis's files with those that the node knows: %w; make them readable, or move them away", err)
	}
	if known != nil && slices.Contains(known.Fingerprints, found) || known == nil && !isNewerThan(path, cfg.Data) {
		return nil
	}
	if isSentByCluster(cfg, path) || known == nil && isSentByOldRelease(path) {
		warnOfSentDump(cfg, path)
		return nil
	}
	return fmt.Errorf("%[1]s is not the file that this node has loaded or written, so %[2]s has other keys. "+
		"To load the file, move %[2]s away. To keep the node's keys, move the file away", path, cfg.Data)
}

// fingerprints returns those of the dump and of the append-only files, whichever is in use.
func fingerprints(cfg Config) (all []string) {
	for _, appendOnly := range []bool{false, true} {
		files := cfg.Files
		files.AppendOnly = appendOnly
		path, _ := find(cfg.Dir, files) // see checkFiles
		found, err := fingerprint(path)
		if err == nil && !slices.Contains(all, found) {
			all = append(all, found)
		}
	}
	return all
}

// fingerprint covers a file, or all files of a manifest. It stays the same when they are copied or renamed.
func fingerprint(path string) (string, error) {
	paths, err := migrate.FilesAt(path)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	for _, path := range paths {
		if err := sample(sum, path); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%.16x", sum.Sum(nil)), nil
}

func sample(to io.Writer, path string) error {
	stat, err := os.Stat(path)
	if err != nil || !stat.Mode().IsRegular() { // a pipe can be read only once
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	fmt.Fprintln(to, stat.Size())
	_, headErr := io.Copy(to, io.NewSectionReader(f, 0, sampleBytes))
	_, tailErr := io.Copy(to, io.NewSectionReader(f, max(stat.Size()-sampleBytes, 0), sampleBytes))
	return errors.Join(headErr, tailErr)
}

// isNewerThan reports whether a file, or one of a manifest, was written after all of a directory.
func isNewerThan(path, dir string) bool {
	paths, _ := migrate.FilesAt(path) // fingerprint has read them
	return lastChange(paths...).After(lastChange(dir))
}

func lastChange(roots ...string) (last time.Time) {
	for _, root := range roots {
		_ = filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error { // what cannot be read does not count
			if err != nil || entry.IsDir() {
				return nil
			}
			info, err := entry.Info()
			if err == nil && info.ModTime().After(last) {
				last = info.ModTime()
			}
			return nil
		})
	}
	return last
}
