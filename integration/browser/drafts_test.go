package browser

import (
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// This file tests that no typed text is dropped without a question.

const editorText = "#record .editor > textarea"

// refusing does something that must ask a question, and answers no.
func (p *page) refusing(question string, do func()) {
	p.t.Helper()
	p.run(`questions = []; answer = false`)
	do()
	p.await(`questions.length === 1 && questions[0].includes("` + question + `")`)
	p.run(`answer = true`)
}

func keepDraft(p *page, c *cluster) {
	c.say(p.t, "SELECT 4", "SET a one", "SET b two", "SETRANGE long 65536 end")
	p.visit("#/keys?db=4&key=a")
	p.sees(editorText, "one")
	p.fill(editorText, "mine")
	p.press("#record", "Set TTL")
	p.fill("dialog input", "5000")
	p.press("dialog", "Save")
	p.sees("#outcome", "The TTL is set")
	p.sees("#record .outcome", "Not saved yet")
	for _, leave := range []func(){
		func() { p.press("#keys", "b") },
		func() { p.press("header", "Cluster") },
		func() { p.press("#record", "Discard changes") },
		func() { p.run("history.back()") },
	} {
		p.refusing("not saved", leave)
		p.await(`location.hash === "#/keys?db=4&key=a"`)
		p.sees(editorText, "mine")
	}
	p.await(`!dispatchEvent(new Event("beforeunload", {cancelable: true}))`)

	c.say(p.t, "SELECT 4", "EXPIRE a 6000") // no change of the value
	p.press("#record", "Save")
	p.sees("#record .outcome", "Saved")
	p.sees("#record :focus", "Save")
	c.has(p.t, 4, "GET a", "mine")
	p.await(`dispatchEvent(new Event("beforeunload", {cancelable: true}))`)

	p.press("#keys", "long")
	p.sees("#record .pager", "Bytes 1–65,536")
	p.fill(editorText, "first page")
	p.refusing("not saved", func() { p.press("#record", "Next") })
	p.press("#record", "Save this page")
	p.sees("#record .outcome", "Saved")
	c.has(p.t, 4, "GET long", "first pageend")
}

func meetAnothersChange(p *page, c *cluster) {
	p.press("#keys", "b")
	p.sees(editorText, "two")
	p.fill(editorText, "my text")
	c.say(p.t, "SELECT 4", "SET b theirs")
	p.press("#record", "Save")
	p.sees("#record .error", "Not saved")
	p.sees("#record .foreign textarea", "theirs")
	c.say(p.t, "SELECT 4", "SET b newest")
	p.press("#record", "Reload")
	p.sees("#record .foreign textarea", "newest")
	p.sees(editorText, "my text")
	p.look("conflict")
	p.press("#record", "Replace the stored value")
	p.sees("#record .outcome", "Saved")
	c.has(p.t, 4, "GET b", "my text")

	p.fill(editorText, "too late")
	c.say(p.t, "SELECT 4", "DEL b")
	p.press("#record", "Reload")
	p.sees("#outcome", "Your text is not saved")
	p.sees(editorText, "too late")

	c.say(p.t, "SELECT 4", "HSET h f old")
	p.visit("#/keys?db=4&key=h")
	p.press("#elements", "old")
	p.fill("dialog textarea", "my field")
	c.say(p.t, "SELECT 4", "HSET h f theirs")
	p.press("dialog", "Save")
	p.sees("dialog .foreign textarea", "theirs")
	p.refusing("not saved", func() { p.must(chromedp.Do(p.ctx, chromedp.KeyEvent(kb.Escape))) })
	p.refusing("not saved", func() { p.press("dialog", "Close") })
	p.press("dialog", "Replace the stored value")
	p.sees("#outcome", "Saved 1 field")
	p.sees("#elements :focus", "my field")
	c.has(p.t, 4, "HGET h f", "my field")
	p.press("#elements", "my field")
	p.await(`one("#outcome").textContent === ""`)
	p.press("dialog", "Close")
}

func keepForms(p *page, _ *cluster) {
	p.press("#search", "New key")
	p.fill("dialog [name=Value]", "typed")
	p.fill("dialog select", "list")
	p.sees("dialog [name=Value]", "typed")
	p.refusing("not saved", func() { p.fill("dialog select", "set") })
	p.sees("dialog [name=Value]", "typed")
	p.refusing("not saved", func() { p.press("dialog", "Close") })
	p.press("dialog", "Close")
}

func mergeMembers(p *page, c *cluster) {
	c.say(p.t, "SELECT 4", "SADD s ann bob")
	p.visit("#/keys?db=4&key=s")
	p.press("#elements", "ann")
	p.fill("dialog textarea", "bob")
	p.refusing("has that member already", func() { p.press("dialog", "Save") })
	p.sees("dialog .error", "Not saved")
	c.has(p.t, 4, "SCARD s", ":2")
	p.press("dialog", "Save")
	p.sees("#outcome", "Merged 2 members into 1")
	c.has(p.t, 4, "SCARD s", ":1")
}
