package redisconf

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/quoted"
	"github.com/ringraft/ringraft/internal/text/textfile"
)

// This file collects the directives of all sources in Redis's order: the file, standard input, the arguments.

const (
	maxFileSize   = 4 << 20 // bytes
	maxFiles      = 1000
	maxDepth      = 16 // of includes
	maxDirectives = 100_000
)

// directive is a line of a file, or an option with its values.
type directive struct {
	name  string // in lower case
	args  []string
	place string // such as redis.conf:12
}

func (d directive) wrap(err error) error {
	if d.place == "" {
		return fmt.Errorf("%s: %w", d.name, err)
	}
	return fmt.Errorf("%s: %s: %w", d.place, d.name, err)
}

// value returns the only argument.
func (d directive) value() (string, error) {
	if len(d.args) != 1 {
		return "", fmt.Errorf("it takes one value, and has %d; quote a value with spaces, and put a comment on its own line", len(d.args))
	}
	return d.args[0], nil
}

// list returns the arguments, which may also come in one pair of quotes.
func (d directive) list() []string { return strings.Fields(strings.Join(d.args, " ")) }

// reader follows include and dir. As in Redis, dir changes the meaning of later relative paths.
type reader struct {
	directives []directive
	dir        string
	files      int
	depth      int
}

func (r *reader) readCommandLine(args []string, stdin io.Reader) error {
	line, err := parseCommandLine(args)
	if err != nil {
		return err
	}
	if line.file != "" {
		if err := r.include(line.file); err != nil {
			return err
		}
	}
	if line.stdin {
		directives, err := parse("standard input", stdin, quoted.Split)
		if err != nil {
			return err
		}
		line.options = append(directives, line.options...)
	}
	return r.addAll(line.options)
}

func (r *reader) addAll(directives []directive) error {
	for _, d := range directives {
		if err := r.add(d); err != nil {
			return d.wrap(err)
		}
	}
	return nil
}

func (r *reader) add(d directive) error {
	r.directives = append(r.directives, d)
	if d.name != "include" && d.name != "dir" {
		return nil
	}
	path, err := d.value()
	if err != nil {
		return err
	}
	if d.name == "dir" {
		r.dir = resolve(r.dir, path)
		return nil
	}
	return r.include(path)
}

// include reads a file, or all files that match a pattern.
func (r *reader) include(pattern string) error {
	path := resolve(r.dir, pattern)
	if !strings.ContainsAny(pattern, "*?[") {
		return r.readFile(path)
	}
	// Glob hides a directory that cannot be read, but its files may restrict access.
	if _, err := os.ReadDir(filepath.Dir(path)); errors.Is(err, os.ErrPermission) {
		return err
	}
	matches, err := filepath.Glob(path)
	if err != nil {
		return err
	}
	for _, match := range matches {
		if isHidden(match) && !isHidden(path) {
			continue
		}
		if err := r.readFile(match); err != nil {
			return err
		}
	}
	return nil
}

func isHidden(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }

func (r *reader) readFile(path string) error {
	if r.depth == maxDepth || r.files == maxFiles || len(r.directives) > maxDirectives {
		return errors.New("too many includes; check whether a file includes itself")
	}
	directives, err := parseFile(path, quoted.Split)
	if err != nil {
		return err
	}
	r.files++
	r.depth++
	err = r.addAll(directives)
	r.depth--
	return err
}

func resolve(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// splitter returns the words of a line that is not blank.
type splitter func(line string) ([]string, error)

func parseFile(path string, split splitter) ([]directive, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return parse(path, f, split)
}

// parse decodes only text with a byte order mark. Other bytes stay, because they may be part of a password.
func parse(source string, in io.Reader, split splitter) ([]directive, error) {
	content, err := io.ReadAll(io.LimitReader(textfile.Decode(in), maxFileSize+1))
	if err != nil {
		return nil, err
	}
	if len(content) > maxFileSize {
		return nil, fmt.Errorf("%s has more than %d MiB; check that it is a configuration file", source, maxFileSize>>20)
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content))
	var directives []directive
	for i, line := range strings.Split(text, "\n") {
		line = strings.Trim(strings.TrimPrefix(line, "\uFEFF"), quoted.Spaces) // joined files have several marks
		place := fmt.Sprintf("%s:%d", source, i+1)
		if strings.ContainsRune(line, 0) {
			return nil, fmt.Errorf("%s: the line has a zero byte; save the file as UTF-8", place)
		}
		if line == "" || line[0] == '#' {
			continue
		}
		words, err := split(line)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", place, err)
		}
		directives = append(directives, directive{name: strings.ToLower(words[0]), args: words[1:], place: place})
	}
	return directives, nil
}
