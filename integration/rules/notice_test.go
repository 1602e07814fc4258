package rules_test

// NOTICE lists each linked module with its copyright lines and its own notices. THIRD_PARTY_LICENSES has each distinct licence text
// once, under the number that NOTICE gives. This file generates and checks both.

import (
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

var update = flag.Bool("update", false, "rewrite NOTICE and THIRD_PARTY_LICENSES")

const (
	licencesFile = "THIRD_PARTY_LICENSES"
	regenerate   = "go test ./integration/rules -run Notice -update"
	noticeHeader = "Ringraft contains the modules below. " + licencesFile + " has the numbered licence texts.\n" +
		"The source of each Go module is at https://pkg.go.dev/MODULE. \"go version -m ringraft\" prints the versions.\n" +
		"Written by: " + regenerate + "\n"
	licencesHeader = "NOTICE says which of these texts apply to each module, and has the copyright lines that belong to them.\n" +
		"Written by: " + regenerate + "\n"
)

var (
	// licenceFile is how modules call the files with their terms.
	licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice)(\..*)?$`)
	// ownLine matches the lines in which copies of one licence differ: the title and the copyright.
	ownLine = regexp.MustCompile(`(?i)^\s*(copyright (\(c\) |© |\d{4}).*|all rights reserved\.|(the )?mit license( \(mit\))?)\s*$`)
	// textStart and textEnd divide a file that has several licences, or an appendix.
	textStart = regexp.MustCompile(`(?m)^ *Apache License\n *Version 2\.0|^-{10,}\n\nFiles:`)
	textEnd   = regexp.MustCompile(`END OF TERMS AND CONDITIONS`)
	word      = regexp.MustCompile(`[\pL\pN]+`)
)

// TestNoticeHasTheLicencesOfAllLinkedModules: whoever passes on the program must pass on these texts.
func TestNoticeHasTheLicencesOfAllLinkedModules(t *testing.T) {
	parallelInRoot(t)
	var n notices
	for _, line := range linkedModules(t) {
		path, dir, _ := strings.Cut(line, " ")
		n.addModule(t, path, dir)
	}
	checkGenerated(t, "NOTICE", noticeHeader+n.modules.String())
	checkGenerated(t, licencesFile, licencesHeader+n.texts.String())
}

func TestNoticeIsShippedWithItsLicences(t *testing.T) {
	parallelInRoot(t)
	for _, file := range []string{"deploy/docker/Dockerfile", "deploy/packages/nfpm.yaml"} {
		text := readText(t, file)
		if !strings.Contains(text, "NOTICE") || !strings.Contains(text, licencesFile) {
			t.Errorf("%s must ship both NOTICE and %s", file, licencesFile)
		}
	}
}

// linkedModules returns the path and the directory of each module in the program, with a space between them.
func linkedModules(t *testing.T) []string {
	t.Helper()
	list := exec.Command("go", "list", "-deps", "-f", `{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}`, "./cmd/ringraft")
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	modules := strings.Split(strings.TrimSpace(string(out)), "\n")
	modules = slices.DeleteFunc(modules, func(line string) bool { return line == "" })
	modules = append(modules, "github.com/leeoniya/uPlot server/internal/web/static/third_party/uplot") // embedded in the dashboard
	slices.Sort(modules)
	return slices.Compact(modules)
}

func checkGenerated(t *testing.T, file, want string) {
	t.Helper()
	if *update {
		err := os.WriteFile(file, []byte(want), 0o644)
		if err != nil {
			t.Fatal(err)
		}
	}
	if readText(t, file) != want {
		t.Errorf("%s is out of date: run %s", file, regenerate)
	}
}

// notices collects the contents of both files.
type notices struct {
	modules  strings.Builder
	texts    strings.Builder
	wordings []string // of the texts so far, without layout and punctuation
}

func (n *notices) addModule(t *testing.T, path, dir string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.IsDir() || !licenceFile.MatchString(e.Name()) })
	if len(entries) == 0 {
		t.Errorf("%s has no licence", path)
	}
	fmt.Fprintf(&n.modules, "\n%s\n", path)
	for _, e := range entries {
		text := readText(t, filepath.Join(dir, e.Name()))
		text = strings.ReplaceAll(text, "\r\n", "\n")
		if strings.HasPrefix(strings.ToUpper(e.Name()), "NOTICE") {
			n.addNotice(text)
			continue
		}
		for _, licence := range splitLicences(text) {
			n.addLicence(licence)
		}
	}
}

// addNotice keeps a module's own NOTICE whole, as the Apache licence demands.
func (n *notices) addNotice(text string) {
	n.modules.WriteString("  Its NOTICE:\n")
	for line := range strings.Lines(strings.TrimSpace(text)) {
		fmt.Fprintln(&n.modules, strings.TrimRight("    "+line, " \n"))
	}
}

// addLicence lists the module's own lines, and refers to the rest by its number.
func (n *notices) addLicence(text string) {
	var shared strings.Builder
	for line := range strings.Lines(text) {
		if ownLine.MatchString(line) {
			fmt.Fprintf(&n.modules, "  %s\n", strings.TrimSpace(line))
		} else {
			shared.WriteString(line)
		}
	}
	terms := strings.Trim(shared.String(), "\n")
	wording := strings.Join(word.FindAllString(terms, -1), " ")
	if wording == "" {
		return
	}
	if !slices.Contains(n.wordings, wording) {
		n.wordings = append(n.wordings, wording)
		fmt.Fprintf(&n.texts, "\n%s\nText %d\n\n%s\n", strings.Repeat("=", 78), len(n.wordings), terms)
	}
	fmt.Fprintf(&n.modules, "  Text %d\n", slices.Index(n.wordings, wording)+1)
}

func splitLicences(text string) []string {
	const cut = "\x00"
	text = textStart.ReplaceAllString(text, cut+"$0")
	text = textEnd.ReplaceAllString(text, "$0"+cut)
	return strings.Split(text, cut)
}
