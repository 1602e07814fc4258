package deploy

// This file runs the commands in the fenced blocks of the documents, each page from top to bottom.
// A command must end with exit code 0. In a console block, it must also print what the page shows,
// where … stands for any text. docs_pages_test.go has what a page says only in its prose.
// TestShownCommandsExist checks the commands outside of blocks.

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/fakes3"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

func TestCommandsInDocuments(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, pattern := range []string{"../../README.md", "../../docs/*.md", "../../docs/reference/*.md", "../../docs/internals/*.md", "../../docs/native/*.md", "../../docs/native/recipes/*.md"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			page := strings.TrimPrefix(file, "../../")
			for _, part := range splitPage(readCommands(t, file, pageHints[page])) {
				t.Run(page, func(t *testing.T) {
					t.Parallel()
					term := openTerminal(t)
					if !part[0].anew {
						term.prepare("ringraft dev --nodes "+nodesFor(part)+" >dev.out &", "grep ^ready dev.out")
					}
					for _, c := range part {
						term.follow(c)
					}
				})
			}
		}
	}
}

// nodesFor saves time: one node is enough for commands that name no address.
func nodesFor(commands []*pageCommand) string {
	if slices.ContainsFunc(commands, func(c *pageCommand) bool { return pageAddress.MatchString(c.text) }) {
		return "3"
	}
	return "1"
}

// splitPage divides the commands where the page turns to another cluster.
func splitPage(commands []*pageCommand) (parts [][]*pageCommand) {
	for i, c := range commands {
		if i == 0 || c.anew {
			parts = append(parts, nil)
		}
		parts[len(parts)-1] = append(parts[len(parts)-1], c)
	}
	return parts
}

// pageCommand is a command of a page.
type pageCommand struct {
	hint
	place   string // file and line
	text    string // a block that has only output gets its first line as a comment
	typed   string // at the prompt of redis-cli
	output  string
	console bool // the block shows output
}

var (
	shellFence   = regexp.MustCompile("^ *```(console|sh|shell|bash)$")
	redisPrompt  = regexp.MustCompile(`^[\d.:]+> `)
	commandTail  = regexp.MustCompile(` +# .*| \.\.\.$`)
	pageAddress  = regexp.MustCompile(`(?:localhost|127\.0\.0\.1|10\.0\.0\.(\d)):(2?\d{4})\b|(-p|--sentinel-port) (2?\d{4})\b`)
	pagePath     = regexp.MustCompile(` (/var/|/etc/|/backups)`)
	pageSecret   = regexp.MustCompile(`\b(r[rj]_)…`)
	columnSpaces = regexp.MustCompile(` +`)
)

// readCommands returns the commands of a page that can run here, with their hints.
func readCommands(t *testing.T, file string, hints []hint) (commands []*pageCommand) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var c *pageCommand
	fence, indent := "", ""
	for i, line := range strings.Split(string(text), "\n") {
		begin := func(text string) {
			c = &pageCommand{place: fmt.Sprintf("%s:%d", file, i+1), text: commandTail.ReplaceAllString(text, ""), console: fence == "console"}
			commands = append(commands, c)
		}
		switch line = strings.TrimPrefix(line, indent); {
		case shellFence.MatchString(line):
			indent, fence, _ = strings.Cut(line, "```")
		case fence == "", line == "```":
			c, fence, indent = nil, "", ""
		case fence != "console" && c != nil && (line == "done" || strings.HasPrefix(line, " ")):
			c.text += "\n" + line
		case fence != "console", strings.HasPrefix(line, "$ "):
			begin(strings.TrimPrefix(line, "$ "))
		case c == nil:
			begin("# " + line)
			c.output = line + "\n"
		case redisPrompt.MatchString(line):
			c.typed += redisPrompt.ReplaceAllString(line, "") + "\n"
		default:
			c.output += line + "\n"
		}
	}
	for _, h := range hints {
		i := slices.IndexFunc(commands, func(c *pageCommand) bool { return c.at == "" && strings.Contains(c.text, h.at) })
		if i < 0 {
			t.Fatalf("%s has no command for the hint %q", file, h.at)
		}
		commands[i].hint = h
	}
	return slices.DeleteFunc(commands, func(c *pageCommand) bool { return c.text == "" || mustNotRun(c.text) })
}

// mustNotRun checks every line of a command, because the body of a loop may call a tool such as kubectl.
func mustNotRun(command string) bool {
	for line := range strings.Lines(command) {
		if slices.ContainsFunc(notRun, func(start string) bool { return strings.HasPrefix(strings.TrimSpace(line), start) }) {
			return true
		}
	}
	return false
}

// terminal is the directory, the ports and the processes of a page.
type terminal struct {
	t     *testing.T
	dir   string
	base  int // the port that stands for 7400
	group int // of all processes
	env   []string
	jobs  sync.WaitGroup
}

func openTerminal(t *testing.T) *terminal {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("bash is not installed")
	}
	ringraft := livecluster.Program(t)
	livecluster.WaitForTurn(t)
	term := &terminal{t: t, dir: t.TempDir(), base: cluster.ReservePorts(t).Base}
	repo, err := filepath.Abs("../..")
	term.must(err)
	term.env = cluster.Env("REPO="+repo, "PROGRAM="+ringraft, "BASE="+strconv.Itoa(term.base),
		"GORACE=atexit_sleep_ms=0 log_path="+filepath.Join(term.dir, "race"), "RINGRAFT_TIMEOUT="+suite.Timeout.String(),
		term.localize("RINGRAFT_ENDPOINTS=127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403"))

	// The leader kills its group when its input ends, so also if the test crashes.
	leader := exec.Command("bash", "-c", "read; kill -9 0")
	leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := leader.StdinPipe()
	term.must(err)
	term.must(leader.Start())
	term.group = leader.Process.Pid
	t.Cleanup(func() {
		input.Close()
		_ = leader.Wait() // killed
		term.jobs.Wait()
		races, _ := filepath.Glob(filepath.Join(term.dir, "race.*"))
		for _, file := range races {
			t.Error(term.read(file))
		}
		// A killed node can still complete its last system call.
		suite.Eventually(t, "the directory is removed", func() error { return os.RemoveAll(term.dir) })
	})
	return term
}

// localize replaces the addresses and paths of a page by those of the terminal, and rr_… by the secret that was printed.
func (term *terminal) localize(text string) string {
	text = strings.ReplaceAll(text, "s3://bucket/", "s3://"+fakes3.Bucket+"/")
	text = pageHost.ReplaceAllStringFunc(text, withUsualPorts)
	text = pagePath.ReplaceAllString(text, " .$1")
	text = pageSecret.ReplaceAllString(text, "$$(grep -h ^$1 out.*)")
	return pageAddress.ReplaceAllStringFunc(text, func(address string) string {
		m := pageAddress.FindStringSubmatch(address)
		machine, _ := strconv.Atoi(cmp.Or(m[1], "1")) // digits
		port, _ := strconv.Atoi(m[2] + m[4])
		if port < 7400 {
			port += 7421 - 6379
		} else if port >= 26379 {
			port += 7425 - 26379
		}
		local := strconv.Itoa(term.base + port - 7400 + machine - 1)
		if m[3] != "" {
			return m[3] + " " + local
		}
		return "127.0.0.1:" + local
	})
}

var pageHost = regexp.MustCompile(`--(address|join|init) \S*10\.0\.0\.\d(\s|$)`)

// withUsualPorts spells out what a flag with hosts implies. The machines of a page share one address and directory here.
func withUsualPorts(flag string) string {
	host, isAddress := strings.CutPrefix(strings.TrimSpace(flag), "--address ")
	if !isAddress {
		return regexp.MustCompile(`10\.0\.0\.\d`).ReplaceAllString(flag, "$0:7411")
	}
	ports := "--address 127.0.0.1 --resp H:6379 --sentinel H:26379 --native H:7401 --peer H:7411 --http H:7431 --admin H:7441 "
	if host != "10.0.0.1" {
		ports += "--data data-" + host[len(host)-1:] + " "
	}
	return strings.ReplaceAll(ports, "H", host)
}

// follow does what a reader does with a command, and checks the result.
func (term *terminal) follow(c *pageCommand) {
	if tool, _, _ := strings.Cut(c.text, " "); tool == "curl" || tool == "redis-cli" {
		if _, err := exec.LookPath(tool); err != nil {
			term.t.Run(tool, func(t *testing.T) { t.Skipf("%s: %s is not installed", c.place, tool) })
			return
		}
	}
	term.t.Logf("%s: %s", c.place, c.text)
	if c.program != nil {
		c.program(term)
	}
	term.prepare(c.before...)
	line := strings.ReplaceAll(cmp.Or(c.as, "%s"), "%s", c.text)
	switch {
	case strings.HasSuffix(line, "&"):
		result := term.start(line, c.typed)
		suite.Eventually(term.t, c.place, func() error {
			_, probe := term.run(c.until, "")
			output, exit := result()
			if exit != stillRuns {
				term.t.Fatalf("ended with exit code %d:\n%s", exit, output)
			}
			if probe != 0 {
				return fmt.Errorf("%s fails; the command has printed:\n%s", c.until, output)
			}
			return term.compare(c, output, 0)
		})
	case c.repeat:
		suite.Eventually(term.t, c.place, func() error { return term.check(c, line) })
	default:
		term.must(term.check(c, line))
	}
}

// prepare repeats each line until it succeeds. A line that ends with & is only started.
func (term *terminal) prepare(lines ...string) {
	for _, line := range lines {
		if strings.HasSuffix(line, "&") {
			term.start(line, "")
		} else {
			suite.Eventually(term.t, line, func() error { return term.check(&pageCommand{}, line) })
		}
	}
}

func (term *terminal) check(c *pageCommand, line string) error {
	output, exit := term.run(line, c.typed)
	return term.compare(c, output, exit)
}

func (term *terminal) compare(c *pageCommand, output string, exit int) error {
	plain := func(text string) string {
		text = columnSpaces.ReplaceAllString(text, " ")
		text = strings.TrimSpace(strings.NewReplacer("\r", "", " \n", "\n").Replace(text))
		if c.varies != "" {
			text = regexp.MustCompile(c.varies).ReplaceAllString(text, "*")
		}
		return text
	}
	got, want := plain(output), plain(term.localize(c.output))
	pattern := strings.NewReplacer("…\n", ".*", "…", ".*").Replace(regexp.QuoteMeta(want))
	if exit != c.exit || c.console && !regexp.MustCompile("(?s)^"+pattern+"$").MatchString(got) {
		return fmt.Errorf("got exit code %d and\n%s\nwant %d and\n%s", exit, got, c.exit, want)
	}
	return nil
}

// stillRuns stands for the exit code of a command that has none yet.
const stillRuns = -2

// start gives a line to a new shell. The function returns what it has printed so far, and its exit code.
// The variables of a line without & are kept for later lines.
func (term *terminal) start(line, typed string) (result func() (string, int)) {
	line, background := strings.CutSuffix(term.localize(line), "&")
	if !background {
		line = "trap keep_variables EXIT\n" + line
	}
	out, err := os.CreateTemp(term.dir, "out.")
	term.must(err)
	defer out.Close()
	cmd := exec.Command("bash", "-c", `. "$REPO/integration/deploy/testdata/docs.bash"`+"\n"+line)
	cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = term.dir, term.env, strings.NewReader(typed), out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: term.group}
	term.must(cmd.Start())
	ended, exit := make(chan int, 1), stillRuns
	term.jobs.Go(func() { ended <- livecluster.ExitCode(cmd.Wait()) })
	return func() (string, int) {
		if len(ended) > 0 {
			exit = <-ended
		}
		return term.read(out.Name()), exit
	}
}

func (term *terminal) run(line, typed string) (output string, exit int) {
	result := term.start(line, typed)
	suite.Eventually(term.t, line, func() error {
		if output, exit = result(); exit == stillRuns {
			return fmt.Errorf("it still runs, and has printed:\n%s", output)
		}
		return nil
	})
	return output, exit
}

func (term *terminal) read(file string) string {
	text, err := os.ReadFile(file)
	term.must(err)
	return string(text)
}

func (term *terminal) must(err error) {
	term.t.Helper()
	if err != nil {
		term.t.Fatal(err)
	}
}
