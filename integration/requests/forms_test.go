package requests

import (
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/integration/testkit/redis"
)

// form is a way to send commands. Both functions return one reply for each command, or a single error reply for all.
type form struct {
	name    string
	single  bool // it sends one sample, and not many
	accepts func(s sample) bool
	// overRESP sends to Redis, and to a node unless the form has a protocol of its own.
	overRESP func(c *conn, commands []command) ([]redis.Reply, error)
	native   func(r *rig, front *node, operations []operation) ([]redis.Reply, error)
}

var forms = []form{
	{name: "alone", single: true, accepts: func(sample) bool { return true }, overRESP: sendPipeline},
	{name: "pipeline", accepts: func(s sample) bool { return !s.takesConnection() }, overRESP: sendPipeline},
	{name: "multi", accepts: fitsMulti, overRESP: sendMulti},
	{name: "aborted", accepts: func(s sample) bool { return fitsMulti(s) && s.mentions("$value") }, overRESP: sendAborted},
	{name: "script", accepts: fitsScript, overRESP: sendScript},

	{name: "go", accepts: withVerb(getVerb, statVerb, setVerb, deleteVerb, expireVerb, addVerb, commandVerb), overRESP: flatPipeline, native: goCalls},
	{name: "go-txn", accepts: withVerb(getVerb, statVerb, setVerb, deleteVerb, expireVerb, addVerb, commandVerb), overRESP: flatTransaction, native: goTxn},
	{name: "go-many", accepts: withVerb(getVerb, setVerb, deleteVerb), overRESP: flatTransaction, native: goMany},
	{name: "go-scan", accepts: withVerb(scanVerb), overRESP: flatPipeline, native: goScan},
	{name: "go-pages", accepts: readsWholeCollection, overRESP: flatPipeline, native: goPages},

	{name: "http", accepts: withVerb(getVerb, statVerb, setVerb, deleteVerb, addVerb, commandVerb), overRESP: flatPipeline, native: httpCalls},
	{name: "http-txn", accepts: withVerb(getVerb, setVerb, deleteVerb, expireVerb, addVerb, commandVerb), overRESP: flatTransaction, native: httpTxn},
	{name: "http-many", accepts: withVerb(getVerb, setVerb, deleteVerb), overRESP: flatTransaction, native: httpMany},
	{name: "http-scan", accepts: withVerb(scanVerb), overRESP: flatPipeline, native: httpScan},
	{name: "http-pages", accepts: readsWholeCollection, overRESP: flatPipeline, native: httpPages},
}

// takesConnection reports whether no ordinary command can follow the sample.
func (s sample) takesConnection() bool { return s.uses("monitor sync quit reset") }

func fitsMulti(s sample) bool {
	return !s.has("@transaction") && !s.has("no_multi") && !s.takesConnection() && !s.uses(notInMulti)
}

func fitsScript(s sample) bool { return !s.has("noscript") && !s.uses(notInScripts) }

func sendPipeline(c *conn, commands []command) ([]redis.Reply, error) { return c.pipeline(commands...) }

func sendMulti(c *conn, commands []command) ([]redis.Reply, error) {
	replies, err := c.pipeline(slices.Concat([]command{{"MULTI"}}, commands, []command{{"EXEC"}})...)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(replies, isError); i >= 0 {
		return replies[i : i+1], nil
	}
	return replies[len(replies)-1].Items, nil
}

// sendAborted sends a transaction whose last command is refused, so that none of it runs.
func sendAborted(c *conn, commands []command) ([]redis.Reply, error) {
	replies, err := c.pipeline(slices.Concat([]command{{"MULTI"}}, commands, []command{{"GET"}, {"EXEC"}})...)
	if err != nil {
		return nil, err
	}
	return replies[len(replies)-1:], nil
}

// interpreter runs the commands in its arguments. Each begins with the number of its words.
const interpreter = `
local replies, at = {}, 1
while at <= #ARGV do
	local last = at + ARGV[at]
	replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, last))
	at = last + 1
end
return replies`

// maxScriptKeys keeps a list of keys within the 8,000 values that Lua can unpack.
const maxScriptKeys = 1900

func sendScript(c *conn, commands []command) ([]redis.Reply, error) {
	eval := command{"EVAL", interpreter, "0"}
	for _, words := range commands {
		eval = append(eval, strconv.Itoa(len(words)))
		eval = append(eval, words...)
	}
	replies, err := c.pipeline(eval)
	if err != nil || isError(replies[0]) {
		return replies, err
	}
	return replies[0].Items, nil
}
