package transfer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/text/document"
)

// This file names keys that are left out or evicted: the first few in a message, and all in a file.

const (
	// A message has firstNames names, and nameBytes of each.
	firstNames = 10
	nameBytes  = 200
)

// Names counts keys, and keeps the first few different ones.
type Names struct {
	Count int64
	First [][]byte // as the cluster has them
	more  bool     // First lacks some
}

// Add keeps no memory of key.
func (n *Names) Add(key []byte) {
	n.Count++
	switch {
	case n.more || slices.ContainsFunc(n.First, func(known []byte) bool { return bytes.Equal(known, key) }):
	case len(n.First) == firstNames:
		n.more = true
	default:
		n.First = append(n.First, bytes.Clone(key))
	}
}

// String quotes the names, so that they stay text in a terminal.
func (n Names) String() string {
	var texts []string
	for _, key := range n.First {
		db, name := database.Split(key)
		text := strconv.Quote(string(name[:min(len(name), nameBytes)]))
		if len(name) > nameBytes {
			text += "…"
		}
		if db != 0 {
			text += fmt.Sprint(" in database ", db)
		}
		texts = append(texts, text)
	}
	if n.more {
		texts = append(texts, "and more")
	}
	return strings.Join(texts, ", ")
}

// KeyDocument names a key in JSON.
type KeyDocument struct {
	Database int `json:"database"`
	document.KeyField
}

func newKeyDocument(key []byte) KeyDocument {
	db, name := database.Split(key)
	return KeyDocument{db, document.NewKey(name)}
}

// KeyFile has a [KeyDocument] per line. Nil is a file that keeps nothing.
type KeyFile struct {
	file *os.File
	err  error // of the first write that has failed
}

// OpenKeyFile appends to a file. Only its owner may read a new one.
func OpenKeyFile(path string) (*KeyFile, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	return &KeyFile{file: file}, nil
}

func (f *KeyFile) add(keys [][]byte) {
	if f == nil || f.err != nil || len(keys) == 0 {
		return
	}
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	encoder.SetEscapeHTML(false)
	for _, key := range keys {
		_ = encoder.Encode(newKeyDocument(key)) // never fails
	}
	_, f.err = f.file.Write(lines.Bytes())
}

// Close fails if the file lacks a key.
func (f *KeyFile) Close() error {
	if f == nil {
		return nil
	}
	if err := cmp.Or(f.err, f.file.Close()); err != nil {
		return fmt.Errorf("the list of keys is incomplete: %w", err)
	}
	return nil
}
