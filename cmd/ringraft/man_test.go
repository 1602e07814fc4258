package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestManualPages(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "man1")
	invocation{}.run(t, "man", dir).check(t, exitDone, "", "")
	for page, want := range map[string][]string{
		"ringraft.1":                {`.BR ringraft\-cluster (1)`, "\n  7  the cluster needs attention\n.fi\n"},
		"ringraft-set.1":            {"\nKEY [VALUE] [OPTIONS]\n", ".nf\n  ringraft set greeting hello", ".B \\-\\-ttl TIME\nremove the key"},
		"ringraft-cluster-status.1": {".SH NAME\nringraft\\-cluster\\-status \\- print"},
	} {
		text, err := os.ReadFile(filepath.Join(dir, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range want {
			if !strings.Contains(string(text), w) {
				t.Errorf("%s has no %q:\n%s", page, w, text)
			}
		}
	}
}

func TestTextOfManualPagesIsNoCommand(t *testing.T) {
	t.Parallel()
	if got, want := roffText(".TH a\\b\n\n  'x'\n.y"), "\\&.TH a\\eb\n.PP\n.nf\n  \\(aqx\\(aq\n.fi\n\\&.y"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
