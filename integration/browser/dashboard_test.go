package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// markup is a user's text that must not become an element.
const markup = "<img/src=x>"

// TestTheDashboard uses each page. All steps share one cluster and one tab, since these take longest to start.
func TestTheDashboard(t *testing.T) {
	browser, axe := open(t), readAxe(t)
	c := start(t, "standalone")
	seed(t, c)
	p := browser.open(c.url(0)+"#/keys?db=2&key=greeting", axe)
	p.sees("#record textarea", "hello")
	runSteps(t, p, c, []step{
		{"key list", listKeys}, {"strings", editStrings}, {"collections", editCollections},
		{"drafts", keepDraft}, {"conflicts", meetAnothersChange}, {"forms", keepForms}, {"merged members", mergeMembers},
		{"queues", pauseQueue}, {"job body", readJob}, {"double clicks", actOnce}, {"pages of jobs", pageJobs}, {"pages of queues", pageQueues},
		{"place", keepPlace}, {"counts", followCounts},
		{"overview", readOverview}, {"forecast", readForecast}, {"consumer groups", readGroups}, {"large streams", pageStream},
		{"events", pageEvents},
		{"too many viewers", refuseViewer}, {"lost nodes", loseNodes},
	})
}

// step begins where the one before has ended.
type step struct {
	name string
	run  func(*page, *cluster)
}

func runSteps(t *testing.T, p *page, c *cluster, steps []step) {
	for _, s := range steps {
		passed := t.Run(s.name, func(t *testing.T) {
			p.t = t
			defer p.pictureOfFailure()
			s.run(p, c)
		})
		if !passed {
			return
		}
	}
}

func seed(t *testing.T, c *cluster) {
	c.call(t, "rule", "set", "user:", "--evict", "lru", "--max-bytes", "4MiB")
	var users []string
	for i := range 103 {
		users = append(users, fmt.Sprintf("SET user:%03d ann EX 864000", i))
	}
	c.say(t, users...)
	c.say(t, "GET user:001", "SELECT 2", "SET greeting hello", `SET "bin\xff" "\x00\r\n\xfe"`, "SETRANGE large 65536 end", "RPUSH long "+strings.Repeat("a ", 50)+"last")
	c.call(t, "queue", "push", "mail", "user 7", "--id", "welcome-7", "--attempts", "1")
	c.call(t, "queue", "work", "mail", "--until-empty", "--", "false")
	c.call(t, "outbox", "emit", "orders", "order:7", "paid")
}

func readForecast(p *page, c *cluster) {
	p.sees("#forecast-state", "No forecast: the policy evicts nothing")
	c.say(p.t, "CONFIG SET maxmemory-policy allkeys-lru")
	p.press("header", "Overview")
	p.sees("#forecast-state", "No forecast: too few samples")
	c.say(p.t, "MGET"+strings.Repeat(" user:001 user:002 user:003 user:none", 400))
	p.sees("#forecasts", "user: 75% 75% 75% 75%")
	p.sees("#forecast-chart", "expected")
	p.sees("#forecast-chart time", "the present size")
	p.sees("#about", "This cluster is a cache")
	c.call(p.t, "cluster", "config", "set", "durability", "os")
	p.sees("#notes", "not a power cut")
	p.look("forecast")
}

func listKeys(p *page, _ *cluster) {
	p.press("header", "Keys")
	p.press("#prefixes", "user: (103)")
	p.sees("#prefixes", "All keys")
	p.sees("#keys", "user:000 string 3 B 10 d user:001")
	p.press("#key-list", "Next")
	p.sees("#found", "101–103 of 103 keys")
	p.look("keys")
	p.run("history.back()")
	p.sees("#found", "1–100 of 103 keys")
	p.fill("#pattern", "u*77")
	p.press("#search", "Search")
	p.sees("#found", "1–1 of 1 key")
	p.fill("#pattern", "")
	p.fill("#database", "2")
}

func editStrings(p *page, c *cluster) {
	p.press("#keys", `bin\xff`)
	p.sees("#record textarea", `\x00\x0d\x0a\xfe`)
	p.fill("#record select", "Hex")
	p.sees("#record textarea", "00 0d 0a fe")
	p.fill("#record textarea", "5c 78 34 31 0d") // looks like an escape
	p.press("#record", "Save")
	p.sees("#record .outcome", "Saved")
	p.fill("#record select", "Escaped")
	p.sees("#record textarea", `\x5cx41\x0d`)
	p.press("#record", "Set TTL")
	p.fill("dialog input", "864000")
	p.press("dialog", "Save")
	p.sees("#keys", `bin\xff string 5 B 10 d`)

	p.press("#keys", "large")
	p.press("#record", "Next")
	p.sees("#record textarea", "end")
	c.say(p.t, "SELECT 2", "APPEND large !")
	p.press("#record", "Save this page")
	p.sees("#record .error", "has changed")
	p.sees("#record textarea", "end!")
	c.say(p.t, "SELECT 2", "APPEND large ?")
	p.press("#record", "Delete key")
	p.sees("#keys", "large gone")
	p.await(`questions.at(-1).includes("anyway")`)
}

func editCollections(p *page, _ *cluster) {
	p.press("#keys", "long")
	p.press("#record", "Next")
	p.sees("#elements", "50 last")
	for kind, inputs := range map[string][]string{"hash": {"Field", "Value"}, "list": {"Value"}, "set": {"Member"}, "zset": {"Member", "Score"}, "stream": {"Field", "Value"}} {
		save := func(name, value string) {
			p.fill("dialog [name="+inputs[0]+"]", name)
			p.fill("dialog [name="+inputs[len(inputs)-1]+"]", value)
			p.press("dialog", "Save")
		}
		p.press("#search", "New key")
		p.fill("dialog input", markup+kind)
		p.fill("dialog select", kind)
		save(markup, "1.5")
		p.sees("#record-facts", kind+" 1")
		p.run(`one("#record [name=add]").click()`)
		save("second", "2.5")
		p.sees("#keys", markup+kind+" "+kind+" 2")
		if kind != "stream" {
			p.press("#elements", "2.5")
			p.fill("dialog textarea", "3.5")
			p.press("dialog", "Save")
			p.sees("#elements", "3.5")
		}
		if kind == "hash" {
			p.sees("#elements", markup+" 1.5")
			p.look("hash")
		}
		p.press("#elements", "×")
		p.sees("#record-facts", kind+" 1")
		p.press("#record", "Delete key")
		p.sees("#keys", markup+kind+" gone")
	}
}

func readGroups(p *page, _ *cluster) {
	p.press("#largest", "events")
	p.sees("#consumer-groups", markup+" 0 0 1 0-0")
	p.look("stream")
	p.press("header", "Overview")
}

func pageStream(p *page, c *cluster) {
	commands := []string{"SELECT 3", "XADD wide 1" + strings.Repeat(" field value", 100) + " last one"}
	for i := range 51 {
		commands = append(commands, fmt.Sprintf("XGROUP CREATE wide g%02d 0", i))
	}
	c.say(p.t, commands...)
	p.visit("#/keys?db=3&key=wide")
	p.press("#record", "Next")
	p.sees("#consumer-groups", "g50")
	p.press("#elements", "and 1 more field")
	p.press("#elements", "one")
	p.sees("dialog textarea", "one")
	p.press("dialog", "Close")
}

func readOverview(p *page, c *cluster) {
	c.say(p.t, "SELECT 3", "XADD events 1 text "+strings.Repeat("x", 4000), "XGROUP CREATE events "+markup+" 0",
		"CONFIG SET slowlog-log-slower-than 0", "SET "+markup+" 1", "CONFIG SET slowlog-log-slower-than 10000000")
	p.press("header", "Overview")
	p.sees("#node-cards", "up master 127.")
	p.sees("#node-cards", "MiB · disk")
	p.sees("#about", "evicts nothing")
	p.sees(".tiles", "Hit rate last 5 s")
	p.press("#overview-page", "Scan all keys")
	p.sees("#largest tbody tr", "events 3 stream")
	p.sees("#rules", "user: allkeys-lru")
	p.sees("#rules", "of 4 MiB 103 100% 0")
	p.sees("#slowest", "redis set @db3:"+markup)
	p.sees("#requests-chart .legend", "n3")
	p.look("overview")
	p.run(`one("#memory-chart").scrollIntoView({block: "center"})`)
	at, err := chromedp.Run(p.ctx, chromedp.Evaluate[[]float64](`{ const box = one("#memory-chart .u-over").getBoundingClientRect(); [box.x + 20, box.y + 20] }`))
	p.must(err)
	p.must(chromedp.Do(p.ctx, chromedp.MouseEvent("mouseMoved", at[0], at[1])))
	p.sees("#memory-chart time", ":")
}
