package rules_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	link       = regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)\s]+))?\)`)
	heading    = regexp.MustCompile(`(?m)^#+ (.*)$`)
	named      = regexp.MustCompile(`\b(docs/[\w/-]+\.md)\b(?:#([\w-]+))?`)
	namedTest  = regexp.MustCompile("`(Test[A-Z]\\w*)`")
	test       = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	notInLinks = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// documents returns the paths of all Markdown pages.
func documents() (files []string) {
	for _, pattern := range []string{"*.md", "integration/peers/*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md"} {
		matches, _ := filepath.Glob(pattern) // the patterns are valid
		files = append(files, matches...)
	}
	return files
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// targetExists reports whether a link leads to a file or folder, and to one of its headings unless anchor is empty.
func targetExists(t *testing.T, path, anchor string) bool {
	_, err := os.Stat(path)
	if err != nil || anchor == "" {
		return err == nil
	}
	return slices.ContainsFunc(heading.FindAllStringSubmatch(readText(t, path), -1), func(h []string) bool {
		return strings.ReplaceAll(notInLinks.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor
	})
}

func TestLinksBetweenDocumentsWork(t *testing.T) {
	parallelInRoot(t)
	for _, file := range documents() {
		for _, m := range link.FindAllStringSubmatch(readText(t, file), -1) {
			target := file
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(file), m[1])
			}
			if !targetExists(t, target, m[2]) {
				t.Errorf("%s links to %s#%s, which does not exist", file, target, m[2])
			}
		}
	}
}

// TestNamedDocumentsExist covers messages, help, comments, alerts, the chart and scripts.
func TestNamedDocumentsExist(t *testing.T) {
	parallelInRoot(t)
	extensions := []string{"", ".go", ".yaml", ".tpl", ".txt", ".json", ".env", ".service", ".sh", ".js", ".html", ".py"}
	ignored := []string{".git", ".ringraft", "bin", "dist", "bench-out", "soak-out", "node_modules", "third_party", "fuzz", "released"}
	found := 0
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(ignored, entry.Name()):
			return filepath.SkipDir
		case !entry.Type().IsRegular() || !slices.Contains(extensions, filepath.Ext(path)):
			return nil
		}
		for line := range strings.Lines(readText(t, path)) {
			if !strings.Contains(line, "docs/") {
				continue
			}
			for _, m := range named.FindAllStringSubmatch(line, -1) {
				found++
				if !targetExists(t, m[1], m[2]) {
					t.Errorf("%s names %s, which does not exist", path, m[0])
				}
			}
		}
		return nil
	})
	if err != nil || found < 100 {
		t.Errorf("found %d names of documents, want over 100: %v", found, err)
	}
}

func TestDocumentsNameTestsThatExist(t *testing.T) {
	parallelInRoot(t)
	exists := map[string]bool{}
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, "_test.go") {
			text, _ := os.ReadFile(path)
			for _, m := range test.FindAllSubmatch(text, -1) {
				exists[string(m[1])] = true
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range documents() {
		for _, m := range namedTest.FindAllStringSubmatch(readText(t, file), -1) {
			if !exists[m[1]] {
				t.Errorf("%s names %s, which does not exist", file, m[1])
			}
		}
	}
}
