package browser

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"testing"
)

// This file tests that the place and the focus survive, that counts follow changes, and that looking leaves no trace.

func keepPlace(p *page, c *cluster) {
	commands := []string{"SELECT 5"}
	for i := range 350 {
		commands = append(commands, fmt.Sprintf("HSET h:%03d f v", i))
	}
	c.say(p.t, commands...)
	before := c.readCounts(p.t)
	p.visit("#/keys?db=5")
	for _, page := range []string{"101–200", "201–300", "301–350"} {
		p.press("#key-list", "Next")
		p.sees("#found", page)
		p.sees("#key-list :focus", "Next")
	}
	p.reload()
	p.sees("#found", "301–350")
	p.press("#key-list", "Previous")
	p.sees("#found", "201–300 of 350 keys")

	p.emulate("light", 390)
	p.press("#keys", "h:260")
	p.sees("#elements", "f v")
	p.await(`scrollY === 0`)
	p.run("history.back()")
	p.sees("#keys :focus", "h:260")
	const inView = `all("#keys a").filter((a) => a.textContent === "h:260").map((a) => a.getBoundingClientRect()).some((box) => box.top > 0 && box.bottom <= innerHeight)`
	p.await(inView)
	p.reload()
	p.await(inView)
	p.emulate("light", 1440)

	if after := c.readCounts(p.t); !slices.Equal(before, after) {
		p.t.Errorf("looking has changed the hits and misses from %q to %q", before, after)
	}
}

// readCounts returns the hits and misses in the metrics of all nodes.
func (c *cluster) readCounts(t *testing.T) (lines []string) {
	t.Helper()
	for node := range c.nodes {
		answer, err := http.Get(c.url(node) + "metrics")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		found := regexp.MustCompile(`(?m)^ringraft_rule_(hits|misses)_total.*`).FindAllString(string(text), -1)
		if err != nil || len(found) == 0 {
			t.Fatalf("the metrics have no hits: %v", err)
		}
		lines = append(lines, found...)
	}
	return lines
}

func followCounts(p *page, c *cluster) {
	p.press("#keys", "h:200")
	p.press("#record", "Delete key")
	p.sees("#acted", "Deleted 1 key: h:200")
	p.sees("#found", "201–299 of 349 keys")
	p.sees("#prefixes", "h: (349)")

	p.press("#keys", "h:201")
	p.sees("#record-facts", "no TTL")
	p.press("#record", "Set TTL")
	p.fill("dialog input", "2")
	p.press("dialog", "Save")
	p.sees("#outcome", "This key does not exist")
	p.sees("#keys", "h:201 gone")
	p.sees("#found", "of 348 keys")

	commands := []string{"SELECT 6"}
	for i := range 15 {
		commands = append(commands, fmt.Sprintf("SET p%02d:k v", i))
	}
	c.say(p.t, commands...)
	p.visit("#/keys?db=6")
	p.press("#prefixes", "3 more prefixes")
	p.await(`all("#prefixes a").length === 15`)
}

func pageEvents(p *page, c *cluster) {
	var commands []string
	for i := range 51 {
		commands = append(commands, fmt.Sprintf("CONFIG SET maxmemory %dmb", 1000+i))
	}
	c.say(p.t, commands...)
	p.press("header", "Cluster")
	p.press("#cluster-page", "Next")
	p.sees("#events", "the cluster has formed")
	p.press("#cluster-page", "Previous")
}

// refuseViewer takes all places for live pages.
func refuseViewer(p *page, c *cluster) {
	var streams []io.Closer
	for refused := false; !refused; {
		answer, err := http.Get(c.url(1) + "live")
		p.must(err)
		streams = append(streams, answer.Body)
		refused = answer.StatusCode != http.StatusOK
	}
	p.load(c.url(1))
	p.sees("#lost", "16 open dashboards")
	p.sees("#summary", "no live figures")
	for _, stream := range streams {
		stream.Close()
	}
	p.sees("#summary", "healthy")
	p.await(`one("#lost").hidden`)
}

// loseNodes kills the master, and then the node that serves the page.
func loseNodes(p *page, c *cluster) {
	p.await(`one("#node-cards li:has(.code) b")`)
	master := int(p.text(`one("#node-cards li:has(.code) b").textContent`)[1] - '1')
	serving := (master + 1) % len(c.nodes)
	dead, self := c.nodes[master].ID, c.nodes[serving].ID
	p.load(c.url(serving))
	p.sees("#node-cards li:has(.code) b", dead)
	c.nodes[master].Kill()
	p.sees("#node-cards li:has(.down)", dead)
	p.press("header", "Cluster")
	p.sees("#nodes", dead+" down")
	p.sees("#problems", dead)
	p.sees("#summary.degraded", dead)
	p.sees("#network-summary", "6 links between 3 nodes: 2 cut")
	p.sees("#link-rows .bad", "cut")
	p.sees("#cuts", self+" to "+dead+": ")
	p.sees("#events", dead+" is down, as "+self+" sees it")
	p.sees("#events", "is the master now, in place of "+dead)
	p.look("cluster")

	p.press("header", "Overview")
	p.run(`one("#keys-chart").scrollIntoView()`)
	c.nodes[serving].Kill()
	p.sees("#summary", "no connection")
	p.sees("#lost", self+" does not answer. Try the dashboard of another node. The figures are from")
	p.await(`scrollY > 0 && one("#lost").getBoundingClientRect().top >= 0 && one("#keys-chart").closest(".old")`)
	p.sees("#node-cards li:has(.down)", self+" no answer")
	p.await(`!one("#node-cards .good")`)
	p.look("lost")
	p.press("header", "Queues")
	p.sees("#waiting", "This node does not answer.")
}
