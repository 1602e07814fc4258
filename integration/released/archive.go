package released

import (
	"archive/tar"
	"bytes"
	"embed"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
)

//go:embed testdata
var files embed.FS

// ArchiveEnd is how the name of an archive ends.
const ArchiveEnd = ".tar.zst"

// Nodes returns the ids of a recorded cluster's nodes, which are also the names of their directories.
func Nodes() []string { return []string{"n1", "n2", "n3"} }

// Clusters returns the names of the recorded clusters, such as b84eec65/shared.
func Clusters() []string { return names("*"+ArchiveEnd, ArchiveEnd) }

// Backups returns the names of the recorded backups, such as b84eec65/backup.
func Backups() []string { return names("backup", "") }

// Exports returns the names of the recorded exports. Before there were backups, these took their place.
func Exports() []string { return names("export", "") }

func names(pattern, end string) []string {
	found, _ := fs.Glob(files, "testdata/*/"+pattern) // the pattern is valid
	for i, name := range found {
		found[i] = strings.TrimSuffix(strings.TrimPrefix(name, "testdata/"), end)
	}
	return found
}

// File returns a recorded file, such as b84eec65/shared.txt.
func File(name string) ([]byte, error) { return files.ReadFile("testdata/" + name) }

// sizeRecord is the PAX record with the size of a file. The archive has the file without the zeros at its end, which are most of a
// log: to expand them would take seconds.
const sizeRecord = "RINGRAFT.size"

// Pack returns an archive of dir.
func Pack(dir string) ([]byte, error) {
	var b bytes.Buffer
	z, err := zstd.NewWriter(&b, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(16<<20))
	if err != nil {
		return nil, err
	}
	w := tar.NewWriter(z)
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: 0o700})
		}
		info, statErr := d.Info()
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err = errors.Join(statErr, err); err != nil {
			return err
		}
		size := map[string]string{sizeRecord: strconv.Itoa(len(content))}
		content = bytes.TrimRight(content, "\x00")
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, ModTime: info.ModTime(), Size: int64(len(content)), PAXRecords: size}); err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})
	err = errors.Join(err, w.Close(), z.Close())
	return b.Bytes(), err
}

// Unpack writes the directories of a recorded cluster into dir, and returns when it was killed.
func Unpack(cluster, dir string) (killed time.Time, err error) {
	archive, err := File(cluster + ArchiveEnd)
	if err != nil {
		return killed, err
	}
	z, err := zstd.NewReader(bytes.NewReader(archive), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return killed, err
	}
	defer z.Close()
	for r := tar.NewReader(z); err == nil; {
		var h *tar.Header
		if h, err = r.Next(); err != nil {
			break
		}
		if h.ModTime.After(killed) {
			killed = h.ModTime
		}
		if path := filepath.Join(dir, h.Name); h.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o700)
		} else {
			err = unpackFile(path, h, r)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return killed, err
}

func unpackFile(path string, h *tar.Header, r io.Reader) error {
	size, sizeErr := strconv.ParseInt(h.PAXRecords[sizeRecord], 10, 64)
	content, err := io.ReadAll(r)
	return errors.Join(sizeErr, err, os.WriteFile(path, content, 0o600), os.Truncate(path, size))
}
