package rules_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite NOTICE")

// licenceFile is how modules call the files with their terms.
var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice)(\..*)?$`)

// TestNoticeHasTheLicencesOfAllLinkedModules: whoever passes on the program must pass on these texts.
func TestNoticeHasTheLicencesOfAllLinkedModules(t *testing.T) {
	parallelInRoot(t)
	list := exec.Command("go", "list", "-deps", "-f", `{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}`, "./cmd/ringraft")
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	modules := strings.Split(strings.TrimSpace(string(out)), "\n")
	modules = append(modules, "github.com/leeoniya/uPlot transport/web/static/third_party/uplot") // embedded in the dashboard
	slices.Sort(modules)
	var notice bytes.Buffer
	notice.WriteString("Ringraft contains the modules below. These are their terms.\nWritten by: go test ./integration/rules -run Notice -update\n")
	for _, line := range slices.Compact(modules) {
		path, dir, found := strings.Cut(line, " ")
		if !found {
			continue
		}
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		texts := 0
		for _, e := range entries {
			if !licenceFile.MatchString(e.Name()) || e.IsDir() {
				continue
			}
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&notice, "\n%s\n%s: %s\n\n%s\n", strings.Repeat("=", 78), path, e.Name(), bytes.TrimSpace(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))))
			texts++
		}
		if texts == 0 {
			t.Errorf("%s has no licence", path)
		}
	}
	if *update {
		if err := os.WriteFile("NOTICE", notice.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if old, err := os.ReadFile("NOTICE"); err != nil || !bytes.Equal(old, notice.Bytes()) {
		t.Errorf("NOTICE is out of date: run go test ./integration/rules -run Notice -update")
	}
}
