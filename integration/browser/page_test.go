package browser

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

var pictures = flag.String("pictures", "", "directory for pictures of the dashboard")

// browser is a running Chromium.
type browser struct {
	t   *testing.T
	ctx context.Context
}

// open starts Chromium, or skips the test if there is none.
func open(t *testing.T, more ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	var program string
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			program = path
			break
		}
	}
	if program == "" {
		t.Skip("there is no Chromium on PATH")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], // they keep it from calling anybody, too
		chromedp.ExecPath(program), chromedp.UserDataDir(t.TempDir()), chromedp.WSURLReadTimeout(patience),
		chromedp.DisableGPU, chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium does not start as root with it
	}
	ctx, stop := chromedp.NewExecAllocator(t.Context(), append(options, more...)...)
	t.Cleanup(stop)
	ctx, end := chromedp.NewContext(ctx)
	t.Cleanup(end)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("starting %s: %v", program, err)
	}
	return &browser{t, ctx}
}

// page is an open dashboard.
type page struct {
	t    *testing.T
	ctx  context.Context
	name string // the theme and the width

	mu     sync.Mutex
	errors []string // in the console
}

func (b *browser) open(url, axe string) *page {
	b.t.Helper()
	p := &page{t: b.t, ctx: b.ctx}
	go p.hear(chromedp.Console(b.ctx)) // ends with ctx
	p.emulate("light", 1440)
	for _, script := range []string{axe, helpers} {
		_, err := chromedp.Call(p.ctx, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: script})
		p.must(err)
	}
	p.load(url)
	return p
}

// helpers are in each document. The page's questions are noted, and get the value of answer.
const helpers = `
	window.questions = [];
	window.answer = true;
	window.confirm = (question) => { questions.push(question); return answer; };
	window.one = (s) => document.querySelector(s);
	window.all = (s) => [...document.querySelectorAll(s)];`

// load opens a new document.
func (p *page) load(url string) {
	p.t.Helper()
	p.must(chromedp.Do(p.ctx, chromedp.Navigate("about:blank"), chromedp.Navigate(url)))
}

func (p *page) reload() {
	p.t.Helper()
	p.must(chromedp.Do(p.ctx, chromedp.Reload()))
}

// visit changes the address within the document.
func (p *page) visit(address string) {
	p.t.Helper()
	script := fmt.Sprintf(`new Promise((done) => { addEventListener("hashchange", () => done(true), {once: true}); location.hash = %q; })`, address)
	_, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](script, chromedp.EvalAwaitPromise))
	p.must(err)
}

func (p *page) text(expression string) string {
	p.t.Helper()
	text, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](expression))
	p.must(err)
	return text
}

// doubleClick waits between its two clicks until the first one has had its effect, and the buttons take clicks again.
func (p *page) doubleClick(selector string, awaitEffect func()) {
	p.t.Helper()
	usable := `!one("#work tbody[aria-disabled]")`
	p.await(usable)
	at, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]float64](fmt.Sprintf(`{ const box = one(%q).getBoundingClientRect(); [box.x + 10, box.y + 10] }`, selector)))
	p.must(err)
	p.must(chromedp.Do(p.ctx, chromedp.MouseClickXY(at[0], at[1])))
	awaitEffect()
	p.await(usable)
	p.must(chromedp.Do(p.ctx, chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2))))
}

func (p *page) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *page) run(script string) {
	p.t.Helper()
	p.must(chromedp.Do(p.ctx, chromedp.Evaluate[chromedp.Void](script)))
}

func (p *page) emulate(theme string, width int64) {
	p.t.Helper()
	p.name = fmt.Sprintf("%s-%d", theme, width)
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}}})
	p.must(errors.Join(err, chromedp.Do(p.ctx, chromedp.EmulateViewport(width, 900))))
}

// provoked matches the failed requests that tests cause.
var provoked = regexp.MustCompile(`status of (401|403|404|409|503)|net::ERR_(CONNECTION|INCOMPLETE|EMPTY)`)

// hear notes errors in the console.
func (p *page) hear(messages iter.Seq2[chromedp.ConsoleMessage, error]) {
	for m, err := range messages {
		if err != nil {
			return
		}
		if m.Type == "error" && !provoked.MatchString(m.String()) || m.IsException() {
			p.mu.Lock()
			p.errors = append(p.errors, m.String())
			p.mu.Unlock()
		}
	}
}

// await waits until an expression is true in the page.
func (p *page) await(expression string) {
	p.t.Helper()
	eventually(p.t, p.name+": "+expression, func() error {
		yes, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool]("Boolean("+expression+")"))
		if err == nil && !yes {
			err = errors.New("it is not so")
		}
		return err
	})
}

// sees waits until a visible element has a text. All white space counts as one blank.
func (p *page) sees(selector, text string) {
	p.t.Helper()
	eventually(p.t, selector+" shows "+text, func() error {
		got, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](fmt.Sprintf(`all(%q).filter((e) => e.checkVisibility()).map((e) => e.innerText || e.value).join(" ")`, selector)))
		if got = strings.Join(strings.Fields(got), " "); err == nil && !strings.Contains(got, text) {
			err = fmt.Errorf("it shows %.500q", got)
		}
		return err
	})
}

// press uses the link or button with a text, by keyboard.
func (p *page) press(within, text string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`all(%q).some((e) => e.textContent === %q && !e.closest("[aria-disabled]") && (e.focus(), e === document.activeElement))`, within+" :is(a, button)", text))
	p.must(chromedp.Do(p.ctx, chromedp.KeyEvent("\r")))
}

func (p *page) fill(selector, value string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`one(%q)?.checkVisibility()`, selector))
	p.run(fmt.Sprintf(`one(%[1]q).value = %[2]q; for (const kind of ["input", "change"]) one(%[1]q).dispatchEvent(new Event(kind))`, selector, value))
}

// look checks both themes and both widths. For pictures it checks all four combinations.
func (p *page) look(state string) {
	p.t.Helper()
	for _, width := range []int64{390, 1440} {
		for _, theme := range []string{"dark", "light"} {
			if *pictures != "" || (theme == "dark") == (width == 390) {
				p.emulate(theme, width)
				p.check(state)
			}
		}
	}
}

// check fails the test if the page has errors in its console, is wider than the window, or has a serious fault for people who see
// little or use no mouse.
func (p *page) check(state string) {
	p.t.Helper()
	wide, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`document.documentElement.scrollWidth > innerWidth`))
	type fault struct {
		ID, Impact, Help string
		At               []string
	}
	var faults []fault
	if err == nil {
		faults, err = chromedp.Run(p.ctx, chromedp.Evaluate[[]fault](`axe.run({resultTypes: ["violations"]}).then((r) => r.violations.map((v) =>
			({ID: v.id, Impact: v.impact, Help: v.help, At: v.nodes.map((n) => n.html + " " + n.failureSummary)})))`, chromedp.EvalAwaitPromise))
	}
	if err != nil {
		p.t.Fatalf("%s, %s: %v", p.name, state, err)
	}
	if wide {
		p.t.Errorf("%s, %s: the page is wider than the window", p.name, state)
	}
	for _, f := range faults {
		if text := fmt.Sprintf("%s, %s: axe-core: %s, %s: %s\n%s", p.name, state, f.Impact, f.ID, f.Help, strings.Join(f.At, "\n")); f.Impact == "serious" || f.Impact == "critical" {
			p.t.Error(text)
		} else {
			p.t.Log(text)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.errors) > 0 {
		p.t.Errorf("%s, %s: errors in the console: %q", p.name, state, p.errors)
	}
	if *pictures != "" {
		p.picture(filepath.Join(*pictures, p.name+"-"+state+".png"))
	}
}

func (p *page) pictureOfFailure() {
	if p.t.Failed() && *pictures != "" {
		p.picture(filepath.Join(*pictures, "failure.png"))
	}
}

func (p *page) picture(file string) {
	p.t.Helper()
	png, err := chromedp.Run(p.ctx, chromedp.FullScreenshot(100))
	if err = errors.Join(err, os.WriteFile(file, png, 0o644)); err != nil {
		p.t.Fatal(err)
	}
}

// readAxe installs axe-core for this test, and returns its program.
func readAxe(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("npm"); err != nil {
		t.Skip("there is no npm on PATH to install axe-core")
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "axe"))); err != nil {
		t.Fatal(err)
	}
	install := exec.Command("npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts")
	install.Dir = dir
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("installing axe-core: %v\n%s", err, out)
	}
	text, err := os.ReadFile(filepath.Join(dir, "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
