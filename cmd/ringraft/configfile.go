package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"go.yaml.in/yaml/v3"

	"github.com/ringraft/ringraft/internal/textfile"
)

// maxConfigFile bounds a file of flags, in bytes.
const maxConfigFile = 1 << 20

// fillFromFile sets the flags that are still unset from the file --config, if it is
// given. Its keys are the flags' names, its values scalars or lists of them.
func fillFromFile(c *cli.Context) error {
	path := c.String("config")
	if path == "" {
		return nil
	}
	var settings []fileSetting
	text, err := readFile(path, maxConfigFile)
	if err == nil {
		settings, err = parseConfigFile(text)
	}
	if err != nil {
		return usagef("--config %s: %w", path, err)
	}
	for _, s := range settings {
		settable := func(f cli.Flag) bool { return f.Names()[0] == s.flag && s.flag != "config" && s.flag != "help" }
		if !slices.ContainsFunc(c.Command.Flags, settable) {
			return usagef("--config %s: line %d: %q is not a flag of ringraft server", path, s.line, s.flag)
		}
		if c.IsSet(s.flag) {
			continue
		}
		if err := c.Set(s.flag, s.value); err != nil {
			return usagef("--config %s: line %d: %s is %q: %w", path, s.line, s.flag, s.value, err)
		}
	}
	return nil
}

type fileSetting struct {
	flag, value string
	line        int
}

// readFile returns the content of a file, which may have at most limit bytes.
func readFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err == nil && int64(len(text)) > limit {
		err = fmt.Errorf("the file is longer than %d bytes", limit)
	}
	return text, err
}

func parseConfigFile(text []byte) ([]fileSetting, error) {
	var doc, next yaml.Node
	documents := yaml.NewDecoder(textfile.NewReader(bytes.NewReader(text), "", nil))
	if err := documents.Decode(&doc); errors.Is(err, io.EOF) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for !errors.Is(documents.Decode(&next), io.EOF) {
		if len(next.Content) == 0 || next.Content[0].ShortTag() != "!!null" { // a last --- begins an empty document
			return nil, errors.New("the file has a second YAML document, whose settings would be ignored; remove the --- between them")
		}
		next = yaml.Node{}
	}
	root := doc.Content[0]
	if root.Kind != yaml.MappingNode {
		return nil, errors.New("the file is not a mapping of settings to values")
	}
	settings := make([]fileSetting, 0, len(root.Content)/2)
	for pair := range slices.Chunk(root.Content, 2) {
		key, node := pair[0], pair[1]
		if slices.ContainsFunc(settings, func(s fileSetting) bool { return s.flag == key.Value }) {
			return nil, fmt.Errorf("line %d: %q is given twice", key.Line, key.Value)
		}
		value, err := scalarOf(node)
		if err != nil {
			return nil, fmt.Errorf("line %d: %s: %w", key.Line, key.Value, err)
		}
		settings = append(settings, fileSetting{flag: key.Value, value: value, line: key.Line})
	}
	return settings, nil
}

// scalarOf returns a flag's value; a list becomes its elements with commas between.
func scalarOf(node *yaml.Node) (string, error) {
	switch node.Kind {
	case yaml.ScalarNode:
		if node.ShortTag() == "!!null" && node.Value != "" {
			return "", errors.New("is null; give it a value, or leave it out")
		}
		return node.Value, nil
	case yaml.SequenceNode:
		var parts []string
		for _, n := range node.Content {
			if n.Kind != yaml.ScalarNode {
				return "", errors.New("the list holds something other than plain values")
			}
			parts = append(parts, n.Value)
		}
		return strings.Join(parts, ","), nil
	}
	return "", errors.New("must be a scalar or a list of scalars")
}
