package rules_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	link       = regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)\s]+))?\)`)
	heading    = regexp.MustCompile(`(?m)^#+ .*$`)
	named      = regexp.MustCompile(`\bdocs/[\w/-]+\.md\b`)
	namedTest  = regexp.MustCompile("`(Test[A-Z]\\w*)`")
	test       = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	notInLinks = regexp.MustCompile(`[^\pL\pN_ -]`)
)

func TestLinksBetweenDocumentsWork(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			text, _ := os.ReadFile(file)
			for _, m := range link.FindAllStringSubmatch(string(text), -1) {
				target := file
				if m[1] != "" {
					target = filepath.Join(filepath.Dir(file), m[1])
				}
				linked, err := os.ReadFile(target)
				if stat, e := os.Stat(target); e == nil && stat.IsDir() {
					err = nil
				}
				anchors := ""
				for _, h := range heading.FindAllString(string(linked), -1) {
					anchors += strings.ReplaceAll(notInLinks.ReplaceAllString(strings.ToLower(h), ""), " ", "-") + "\n"
				}
				if err != nil || m[2] != "" && !strings.Contains(anchors, "-"+m[2]+"\n") {
					t.Errorf("%s links to %s#%s, which does not exist", file, target, m[2])
				}
			}
		}
	}
}

func TestCommentsNameDocumentsThatExist(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		for _, comment := range s.file.Comments {
			for _, name := range named.FindAllString(comment.Text(), -1) {
				if _, err := os.Stat(name); err != nil {
					t.Errorf("%s names %s, which does not exist", s.name, name)
				}
			}
		}
	}
}

func TestDocumentsNameTestsThatExist(t *testing.T) {
	t.Parallel()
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
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			text, _ := os.ReadFile(file)
			for _, m := range namedTest.FindAllStringSubmatch(string(text), -1) {
				if !exists[m[1]] {
					t.Errorf("%s names %s, which does not exist", file, m[1])
				}
			}
		}
	}
}
