package redisstart

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/migrate"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/server/redisconf"
)

// This file chooses among Redis's files.

// find returns the manifest, append-only file or dump to load, or "".
func find(dir string, files redisconf.DataFiles) (string, error) {
	if !files.AppendOnly {
		return firstExisting(dir, files.Dump)
	}
	inAppendDir := filepath.Join(files.AppendDir, files.AppendFile)
	path, err := firstExisting(dir, inAppendDir+".manifest", files.AppendFile)
	if path != "" || err != nil {
		return path, err
	}
	parts, _ := fs.Glob(os.DirFS(dir), inAppendDir+".*") // a name that is no pattern matches nothing
	if len(parts) > 0 {
		return "", fmt.Errorf("%s has no manifest; restore that, or move the directory away", filepath.Join(dir, parts[0]))
	}
	return firstExisting(dir, files.Dump)
}

func firstExisting(dir string, names ...string) (string, error) {
	for _, name := range names {
		path := filepath.Join(dir, name)
		_, err := os.Lstat(path) // a broken link must fail the load
		if !errors.Is(err, fs.ErrNotExist) {
			return path, err
		}
	}
	return "", nil
}

// AnyFile returns a file in dir that looks like Redis's data, or "".
func AnyFile(dir string) string {
	for _, pattern := range []string{"*.rdb", "*.aof", "appendonlydir"} {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		if len(found) > 0 {
			return filepath.Join(dir, found[0])
		}
	}
	return ""
}

// checkDump refuses an empty file, which the importer would take for an empty list of commands.
func checkDump(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, rdb.HeaderSize))
	if err == nil && !rdb.IsFile(head) {
		return fmt.Errorf("%s is not a dump of Redis; copy the file again", path)
	}
	return err
}

// copyComplete copies an append-only file without its incomplete last command. It returns the length of the copy.
func copyComplete(from, to string) (int64, error) {
	in, err := os.Open(from)
	if err != nil {
		return 0, err
	}
	defer in.Close()
	length, err := migrate.CompleteLength(in)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", from, err)
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return 0, err
	}
	_, err = io.Copy(out, io.NewSectionReader(in, 0, length))
	return length, errors.Join(err, out.Close())
}
