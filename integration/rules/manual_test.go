package rules_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// manual has the pages that a Redis user reads. Messages of release 1.2 name migrate.md and redis.md, so these keep their names.
var manual = []string{
	"docs/backup.md", "docs/cache.md", "docs/clients.md", "docs/memory.md", "docs/migrate.md", "docs/operations.md",
	"docs/production.md", "docs/redis.md", "docs/scale.md", "docs/start.md",
}

func TestTheManualIsReadInOneEvening(t *testing.T) {
	parallelInRoot(t)
	const mostWords = 10_500
	pages, err := filepath.Glob("docs/*.md")
	if err != nil || !slices.Equal(pages, manual) {
		t.Fatalf("docs has the pages %q, want %q; others belong in its folders: %v", pages, manual, err)
	}
	words := 0
	for _, page := range pages {
		// The bars of tables are no words.
		words += len(strings.Fields(strings.ReplaceAll(readText(t, page), "|", "")))
	}
	if words > mostWords {
		t.Errorf("the manual has %d words, want at most %d: move details to docs/reference", words, mostWords)
	}
}

func TestTheManualUsesTheWordsOfRedis(t *testing.T) {
	parallelInRoot(t)
	ours := regexp.MustCompile(`(?i)\b(records?|deadlines?|room)\b`)
	for _, page := range manual {
		if word := ours.FindString(readText(t, page)); word != "" {
			t.Errorf("%s says %q, want key, TTL or free memory", page, word)
		}
	}
}

func TestMakeRunNeedsNoClone(t *testing.T) {
	parallelInRoot(t)
	flags := func(file string) []string {
		line := regexp.MustCompile(`(?m)(?:^|bin/)ringraft dev .*`).FindString(readText(t, file))
		return slices.Sorted(slices.Values(regexp.MustCompile(`--[a-z-]+( \w+)?`).FindAllString(line, -1)))
	}
	want := flags("Makefile")
	for _, page := range []string{"README.md", "docs/start.md"} {
		if got := flags(page); len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s starts ringraft dev with %q, but make run with %q", page, got, want)
		}
	}
}

func TestTheDecisionListsEachLibrary(t *testing.T) {
	parallelInRoot(t)
	const page = "docs/decisions/0001-libraries.md"
	text := readText(t, page)
	direct := regexp.MustCompile(`(?m)^\t(?:github\.com/|golang\.org/)?(\S+) v\S+$`)
	for _, m := range direct.FindAllStringSubmatch(readText(t, "go.mod"), -1) {
		if !strings.Contains(text, m[1]) {
			t.Errorf("%s does not list %s", page, m[1])
		}
	}
}
