package migrate

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file finds and reads the files of Redis. Each is a dump, commands, or a dump followed by commands.

const byteOrderMark = "\uFEFF"

var commandsStart = regexp.MustCompile(`\A` + byteOrderMark + `?([ \t\r]*\n|#.*\n)*\*\d+[ \t\r]*\n\$`)

// Recognizes reports whether head is the beginning of an RDB file, an append-only file, or commands in the Redis protocol.
func Recognizes(head []byte) bool { return rdb.IsFile(head) || commandsStart.Match(head) }

// FilesAt returns the files that Redis would load from a directory or a manifest, in their order. Any other path is returned as it is.
func FilesAt(path string) ([]string, error) {
	if strings.HasSuffix(path, ".manifest") {
		return readManifest(path)
	}
	if stat, err := os.Stat(path); err != nil || !stat.IsDir() {
		return []string{path}, err
	}
	for _, pattern := range []string{"*.manifest", "*/*.manifest", "*.aof", "*.rdb"} {
		switch found, _ := fs.Glob(os.DirFS(path), pattern); { // the patterns are valid
		case len(found) > 1:
			return nil, fmt.Errorf("%s has both %s and %s; name one", path, found[0], found[1])
		case len(found) == 1 && !isPartOfManifest(found[0]):
			files, err := FilesAt(filepath.Join(path, found[0]))
			if err != nil {
				return nil, err
			}
			return files, checkNewest(path, found[0], files)
		}
	}
	return nil, fmt.Errorf("%s is a directory without a manifest of append-only files, and without a dump", path)
}

func isPartOfManifest(name string) bool {
	return strings.HasSuffix(name, ".incr.aof") || strings.Contains(name, ".base.")
}

// checkNewest refuses to choose files if another one in the directory may have newer data. Redis decides by its setting appendonly, and
// leaves the old files behind when that is turned off.
func checkNewest(dir, chosen string, files []string) error {
	last, err := os.Stat(files[len(files)-1])
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		name := entry.Name()
		hasData := filepath.Ext(name) == ".rdb" || filepath.Ext(name) == ".aof"
		if !hasData || isPartOfManifest(name) || slices.Contains(files, filepath.Join(dir, name)) {
			continue
		}
		other, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if !other.ModTime().Before(last.ModTime()) {
			return fmt.Errorf("%s has both %s and %s, which may be newer; name the first if Redis ran with appendonly yes, or else the second", dir, chosen, name)
		}
	}
	return err
}

var manifestLine = regexp.MustCompile(`^file ("(?:\\.|[^"])*"|\S+) .*type ([bhi])\b`)

func readManifest(path string) (files []string, err error) {
	text, err := os.ReadFile(path)
	for n, line := range strings.Split(strings.TrimPrefix(string(text), byteOrderMark), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		m := manifestLine.FindStringSubmatch(line)
		if m != nil && m[1][0] == '"' {
			m[1], _ = strconv.Unquote(m[1]) // else it is empty
		}
		if m == nil || !filepath.IsLocal(m[1]) {
			return nil, fmt.Errorf("%s, line %d: %.80q names no file of its directory", path, n+1, line)
		}
		switch file := filepath.Join(filepath.Dir(path), m[1]); m[2] {
		case "b":
			files = slices.Insert(files, 0, file)
		case "i":
			files = append(files, file)
		}
	}
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s names no files", path)
	}
	return files, err
}

// fileVisitor gets the contents of files. Its errors are passed on as they are.
type fileVisitor struct {
	bytes    io.Writer
	dump     func(*bufio.Reader) error
	commands func(batch) error // offsets count through all files
	offset   int64
}

func (v *fileVisitor) Write(b []byte) (int, error) {
	v.offset += int64(len(b))
	_, _ = v.bytes.Write(b) // a hash, or a progress bar
	return len(b), nil
}

func (v *fileVisitor) readAll(paths []string) error {
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := errors.Join(v.read(f), f.Close()); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

func (v *fileVisitor) read(file io.Reader) error {
	start, in := v.offset, bufio.NewReaderSize(io.TeeReader(file, v), batchBytes)
	if head, _ := in.Peek(rdb.HeaderSize); start == 0 && rdb.IsFile(head) { // an error comes again
		if err := v.dump(in); errors.Is(err, rdb.ErrCutOff) || errors.Is(err, rdb.ErrDamaged) {
			return fmt.Errorf("%w; copy the file again, or make a new one with BGSAVE", err)
		} else if err != nil {
			return err
		}
		if rest, _ := in.Peek(markSize + 1); len(rest) == markSize && !bytes.ContainsRune(rest, '\n') { // redis-cli --rdb - leaves it
			return nil
		}
	}
	r := commandReader{in: in, offset: v.offset - start - int64(in.Buffered())}
	for {
		b, err := r.batch()
		switch {
		case err == io.EOF:
			return nil
		case errors.Is(err, io.ErrUnexpectedEOF):
			return fmt.Errorf("%w: the file is cut off; copy it again, or drop its last command with redis-check-aof --fix", err)
		case errors.Is(err, errNoCommand):
			return fmt.Errorf("%w; copy the file again, or look at it with redis-check-aof", err)
		case err != nil:
			return err
		}
		b.end += start
		for i := range b.commands {
			b.commands[i].end += start
		}
		if err := v.commands(b); err != nil {
			return err
		}
	}
}

// saveStream copies an input that can be read only once to a temporary file. The caller removes it.
func saveStream(ctx context.Context, stream io.Reader) (path string, err error) {
	f, err := os.CreateTemp("", "ringraft-import-")
	if err != nil {
		return "", err
	}
	failure, interruption := tasks.Await(ctx, new(tasks.Group), func() error {
		_, err := io.Copy(f, stream)
		return err
	})
	if err := errors.Join(failure, interruption, f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), nil
}
