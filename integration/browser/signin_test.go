package browser

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

const adminPassword = "the-password-of-ops"

// TestSigningIn needs a window: a headless browser never shows its own prompt for a password.
func TestSigningIn(t *testing.T) {
	browser := open(t, chromedp.Flag("headless", false), chromedp.Env("DISPLAY="+startDisplay(t)))
	axe := readAxe(t)
	c := start(t, "cluster")
	c.kill(t, "mail", 1)
	c.say(t, "SET note old")
	c.say(t, "ACL SETUSER ops on >"+adminPassword+" ~* &* +@all")
	c.login = "AUTH ops " + adminPassword
	c.say(t, "ACL SETUSER ann on >the-password-of-ann ~* +@all", "ACL SETUSER app on >the-password-of-app ~* +@all db=5")
	p := browser.open(c.url(0)+"#/keys?key=note", axe)
	p.await(`!navigator.userAgent.includes("Headless")`)
	runSteps(t, p, c, []step{
		{"refusals", refuseLogins}, {"revoked password", outlastSession}, {"other sites", ignoreOtherSites}, {"signing out", signOut}, {"removed user", loseUser},
		{"programs", servePrograms}, {"node that hangs and restarts", restartNode},
	})
}

// startDisplay starts Xvfb, and returns its name.
func startDisplay(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("Xvfb"); err != nil {
		t.Skip("there is no Xvfb on PATH")
	}
	server := exec.Command("Xvfb", "-displayfd", "1", "-nolisten", "tcp", "-screen", "0", "1600x1100x24")
	server.Stderr = os.Stderr
	out, err := server.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	err = server.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGTERM) // so it removes its socket
		_ = server.Wait()
	})
	number, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("starting Xvfb: %v", err)
	}
	return ":" + strings.TrimSpace(number)
}

// signIn types a name and a password, and Enter.
func (p *page) signIn(name, password string) {
	p.t.Helper()
	p.await(`!one("#sign-in-button").ariaDisabled`)
	p.fill("#user-name", "")
	p.fill("#password", "")
	p.run(`one("#user-name").focus()`)
	p.must(chromedp.Do(p.ctx, chromedp.KeyEvent(name+"\t"+password+"\r")))
}

func refuseLogins(p *page, _ *cluster) {
	p.sees("#sign-in", "Sign in")
	p.await(`one("#sign-in-outcome").textContent === "" && one("#user-name") === document.activeElement`)
	p.signIn("app", "the-password-of-app")
	p.sees("#sign-in-outcome", "allow only the Redis protocol")
	p.signIn("ann", "a-wrong-password")
	p.sees("#sign-in-outcome", "rong name or secret")
	p.look("sign-in")
	p.signIn("ann", "the-password-of-ann")
	p.sees("#viewer", "ann Sign out")
	p.sees(editorText, "old")
	p.await(`document.cookie === ""`)
	p.reload()
	p.sees(editorText, "old")
	p.look("signed-in")
}

func outlastSession(p *page, c *cluster) {
	p.fill(editorText, "typed before")
	c.say(p.t, "ACL SETUSER ann resetpass >the-second-password")
	p.sees("#sign-in-outcome", "user ann no longer has this password")
	p.await(`!one("#summary").checkVisibility() && !one("#record").checkVisibility()`)
	p.signIn("ann", "the-second-password")
	p.sees(editorText, "typed before")
	p.press("#record", "Save")
	p.sees("#record .outcome", "Saved")
	c.has(p.t, 0, "GET note", "typed before")
}

// ignoreOtherSites submits the form of a page at another port of the same host. The browser sends the cookie with it.
func ignoreOtherSites(p *page, c *cluster) {
	other := httptest.NewUnstartedServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(out, `<!doctype html><form method="post" action="%sjobs?queue=mail"><button>Send</button></form>`, c.url(0))
	}))
	other.Listener.Close()
	other.Listener = c.listenBeside(p.t)
	other.Start()
	defer other.Close()
	p.load(other.URL)
	p.press("form", "Send")
	p.sees("body", "another site")
	p.load(c.url(0) + "#/queues")
	p.sees("#waiting", "1 dead job")
}

func signOut(p *page, c *cluster) {
	p.press("header", "Sign out")
	p.sees("#sign-in", "Sign in")
	p.await(`!document.body.textContent.includes("mail")`)
	p.load(c.url(0) + "metrics")
	p.sees("body", "sign in at the dashboard")
	p.load(c.url(0))
}

func loseUser(p *page, c *cluster) {
	p.signIn("ann", "the-second-password")
	p.sees("#summary", "healthy")
	p.sees("#about", "no master: in cluster mode")
	c.say(p.t, "ACL DELUSER ann")
	p.sees("#sign-in-outcome", "user ann was removed")
}

func servePrograms(p *page, c *cluster) {
	for password, want := range map[string]int{adminPassword: http.StatusOK, "wrong": http.StatusUnauthorized} {
		request, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, c.url(0)+"metrics", nil)
		p.must(err)
		request.SetBasicAuth("ops", password)
		answer, err := http.DefaultClient.Do(request)
		p.must(err)
		answer.Body.Close()
		if answer.StatusCode != want {
			p.t.Errorf("basic auth with %q: %s, want %d", password, answer.Status, want)
		}
	}
}

func restartNode(p *page, c *cluster) {
	p.signIn("ops", adminPassword)
	p.press("header", "Keys")
	p.press("#keys", "note")
	p.sees(editorText, "typed before")
	p.must(c.nodes[0].Signal(syscall.SIGSTOP))
	p.sees("#lost", "does not answer")
	c.nodes[0].Kill()
	p.fill(editorText, "during the restart")
	p.press("#record", "Save")
	p.sees("#record .error", "may or may not have been made")
	p.must(c.nodes[0].Start())
	p.sees("#sign-in-outcome", "it has restarted")
	p.signIn("ops", adminPassword)
	p.sees("#summary", "healthy")
	p.press("#record", "Save")
	p.sees("#record .outcome", "Saved")
	c.has(p.t, 0, "GET note", "during the restart")
}
