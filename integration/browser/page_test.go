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
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

var pictures = flag.String("pictures", "", "directory for pictures of the dashboard")

// browser is a running Chromium.
type browser struct {
	t   *testing.T
	ctx context.Context
}

// open starts Chromium, or skips the test if there is none.
func open(t *testing.T) *browser {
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
	ctx, stop := chromedp.NewExecAllocator(t.Context(), options...)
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
	p.must(chromedp.Do(p.ctx, chromedp.Navigate(url)))
	p.run(axe)
	p.run(`window.confirm = () => true; window.one = (s) => document.querySelector(s); window.all = (s) => [...document.querySelectorAll(s)]`)
	return p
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

// hear notes errors in the console.
func (p *page) hear(messages iter.Seq2[chromedp.ConsoleMessage, error]) {
	for m, err := range messages {
		if err != nil {
			return
		}
		if m.Type == "error" && !strings.Contains(m.String(), "409 (Conflict)") || m.IsException() { // tests provoke conflicts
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
	p.await(fmt.Sprintf(`all(%q).some((e) => e.textContent === %q && (e.focus(), e === document.activeElement))`, within+" :is(a, button)", text))
	p.must(chromedp.Do(p.ctx, chromedp.KeyEvent("\r")))
}

func (p *page) fill(selector, value string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`one(%q)?.checkVisibility()`, selector))
	p.run(fmt.Sprintf(`one(%[1]q).value = %[2]q; one(%[1]q).dispatchEvent(new Event("change"))`, selector, value))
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
