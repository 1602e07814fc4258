package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// tree is the source of the module. Faults and tests are found in it by their text, so that
// they may move from file to file.
type tree struct {
	product map[string]string   // files by their absolute paths; without tests, the test kit and this folder's neighbours
	tests   map[string][]string // the folders that have a test of a name
}

var testName = regexp.MustCompile(`(?m)^func (Test\w+)\(`)

func readTree(root string) (tree, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return tree{}, err
	}
	t := tree{map[string]string{}, map[string][]string{}}
	return t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			_, err := os.Stat(filepath.Join(path, "go.mod"))
			if path != root && (err == nil || strings.HasPrefix(d.Name(), ".")) {
				return filepath.SkipDir // another module
			}
			return nil
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}
		return t.add(root, path)
	})
}

func (t tree) add(root, path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	folder, err := filepath.Rel(root, filepath.Dir(path))
	if err != nil {
		return err
	}
	switch {
	case strings.HasSuffix(path, "_test.go"):
		for _, found := range testName.FindAllSubmatch(text, -1) {
			name := string(found[1])
			t.tests[name] = append(t.tests[name], "./"+filepath.ToSlash(folder))
		}
	case !strings.HasPrefix(folder, "integration"):
		t.product[path] = string(text)
	}
	return nil
}

// plant returns the files that f changes, as they are with it.
func (t tree) plant(f fault) (map[string]string, error) {
	changed := map[string]string{}
	for _, e := range f.edits {
		places := 0
		for path, text := range t.product {
			if n := strings.Count(text, e.old); n > 0 {
				if earlier, ok := changed[path]; ok {
					text = earlier
				}
				places += n
				changed[path] = strings.Replace(text, e.old, e.new, 1)
			}
		}
		if places != 1 {
			return nil, fmt.Errorf("the fault %s replaces this text, which the product has %d times instead of once: %s", f.name, places, e.old)
		}
	}
	return changed, nil
}

// overlay writes the files that f changes to dir, and returns the flag that makes the go command
// build with them.
func (t tree) overlay(f fault, dir string) (flag string, err error) {
	changed, err := t.plant(f)
	if err != nil {
		return "", err
	}
	var replace struct{ Replace map[string]string }
	replace.Replace = map[string]string{}
	for path, text := range changed {
		file := filepath.Join(dir, fmt.Sprintf("%s-%d-%s", f.name, len(replace.Replace), filepath.Base(path)))
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return "", err
		}
		replace.Replace[path] = file
	}
	list, err := json.Marshal(replace)
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, f.name+".json")
	return "-overlay=" + file, os.WriteFile(file, list, 0o600)
}

// folders returns those that have the tests of n.
func (t tree) folders(n net) ([]string, error) {
	var all []string
	for _, name := range n {
		if t.tests[name] == nil {
			return nil, fmt.Errorf("there is no test %s", name)
		}
		all = append(all, t.tests[name]...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}
