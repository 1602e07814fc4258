package requests

import (
	"errors"
	"fmt"
	"slices"
)

// keyPrefix is that of all keys of trials. So a prefix lock of a request also covers the small write beside it.
const keyPrefix = "app:"

// dataset is the keys that stand for one word of a sample.
type dataset struct {
	name     string // the word
	shape    shape
	mistyped bool // a collection is a string
}

func (d dataset) prefix() string { return fmt.Sprintf("%s%s:%v:", keyPrefix, d.name, d.shape) }

func (d dataset) key(i int) string { return fmt.Sprint(d.prefix(), i) }

func (d dataset) keys() (keys []string) {
	if d.name == "$tag" {
		return []string{d.key(0)}
	}
	for i := range d.shape.keys {
		keys = append(keys, d.key(i))
	}
	return keys
}

func (d dataset) creation() (commands []command) {
	kind := d.name
	if d.mistyped && isCollection(kind) {
		kind = "string"
	}
	for i, key := range d.keys() {
		commands = append(commands, creation(kind, key, i, d.shape)...)
	}
	return commands
}

func (d dataset) removal() (commands []command) {
	for keys := range slices.Chunk(d.keys(), 200) {
		commands = append(commands, append(command{"DEL"}, keys...))
	}
	return commands
}

// store keeps the same datasets in the cluster and in Redis. A dataset stays for the next trial, unless it may have changed.
type store struct {
	servers []*conn
	loaded  []dataset
	changed []dataset // those of loaded that must be created again
}

// provide leaves the servers with these datasets, and no others.
func (s *store) provide(wanted []dataset) error {
	var commands []command
	var kept []dataset
	for _, d := range s.loaded {
		if slices.Contains(wanted, d) && !slices.Contains(s.changed, d) {
			kept = append(kept, d)
			continue
		}
		commands = append(commands, d.removal()...)
	}
	for _, d := range wanted {
		if !slices.Contains(kept, d) {
			commands = append(commands, d.creation()...)
		}
	}
	s.loaded = wanted
	s.changed = nil
	return s.run(commands...)
}

func (s *store) markChanged(datasets []dataset) { s.changed = append(s.changed, datasets...) }

// run sends commands to all servers.
func (s *store) run(commands ...command) (err error) {
	for _, server := range s.servers {
		_, refusal := server.must(commands...)
		err = errors.Join(err, refusal)
	}
	return err
}
