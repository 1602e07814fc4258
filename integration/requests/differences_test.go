package requests

// All exceptions from the five properties. Each one names the section of the manual that documents it.

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/integration/testkit/redis"
)

const (
	// reference/redis-commands.md: "Channels", "Pause clients" and "What differs from Redis".
	notInMulti = "subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe client|pause rr.lock rr.extend rr.unlock rr.fenced replconf"
	// reference/redis-commands.md: "Scripts" and "What differs from Redis".
	notInScripts = "rr.lock rr.extend rr.unlock rr.fenced"
	// reference/redis-commands.md: "Missing commands". COMMAND lists them, but they only return an error.
	// So do SAVE and BGSAVE outside ringraft redis-server.
	unsupported = "swapdb save bgsave"
)

// differsByDesign reports whether only the type of a reply is that of Redis.
func differsByDesign(d description) bool {
	return d.isOneOf("memory|usage object|idletime") // redis.md, "Other commands", and reference/redis-commands.md, "What differs from Redis"
}

// withoutCachedCount takes the reply to a GET, and leaves out the count in the head of a HyperLogLog. See reference/redis-commands.md,
// "Data types".
func withoutCachedCount(reply string) string {
	length, value, _ := strings.Cut(reply, "\n")
	if !strings.HasPrefix(value, "HYLL") || len(value) < 16 {
		return reply
	}
	return length + value[:8] + value[16:]
}

// lacksAPrerequisite reports whether the features of the cluster rule the sample out.
func (tr trial) lacksAPrerequisite() bool {
	needsDisk := tr.sample.uses("waitaof")                                       // reference/sentinel.md
	needsDefaultUser := tr.sample.has("@admin") && tr.sample.mentions("default") // reference/settings.md: only --requirepass creates it beside other users
	return needsDisk && tr.rig.has(cacheMode) || needsDefaultUser && tr.rig.has(tenants)
}

// copiedBytes is what a command stores, although the cache does not grow by it. See reference/limits.md, "Redis commands": RENAME and
// MOVE need free memory for two copies in the target group.
func (tr trial) copiedBytes(s shape) int {
	if tr.sample.uses("rename renamenx move copy") {
		return 2 * s.keys * s.elements * (s.size + elementOverhead)
	}
	return 0
}

// storedCopies is 2 with several groups. See reference/eviction.md, "When memory is full": a transaction over them counts twice.
func (tr trial) storedCopies() int { return min(tr.rig.groupCount(), 2) }

// loadsWholeValues reports whether a command on a part of a string may cost as much as the whole string.
func (tr trial) loadsWholeValues(s shape) bool {
	const readsPart = "getrange substr getbit bitfield_ro"
	const writesPart = "append setrange setbit bitfield"
	// reference/compression.md, "Cost": a read of a part decodes the whole value.
	// reference/redis-commands.md, "Cost of commands": the first write to a part of a string divides it into pages.
	return tr.sample.uses(readsPart) && tr.rig.has(compression) || tr.sample.uses(writesPart)
}

// isPastALimit reports whether a request is refused for its size, and may be. See redis.md, "Limits", and reference/limits.md.
func (tr trial) isPastALimit(o outcome, got []redis.Reply) bool {
	i := slices.IndexFunc(got, isError)
	if i < 0 || !namesALimit(got[i]) {
		return false
	}
	if strings.Contains(got[i].Text, "of this node's memory") && tr.memoryOf(o) > tr.rig.requestMemory()+o.before.capacity()-o.before.bytes() {
		return true
	}
	overhead := o.elements * elementOverhead
	if tr.form.native != nil { // "Go and HTTP clients", and native/http.md, "Failures"
		return o.shape.size > 16*mib || o.replyBytes+overhead > 16*mib || o.sentBytes+overhead > 96*mib ||
			tr.form.name == "http-many" && o.sentBytes+overhead > 32*mib
	}
	if tr.form.name == "script" || tr.sample.has("@scripting") { // "Scripts": arguments and the result count twice
		result := o.replyBytes
		if tr.sample.uses("dump") { // only Redis compresses its payloads
			result = o.shape.keys * o.shape.elements * o.shape.size * tr.repeats(o.shape)
		}
		if 2*(o.sentBytes+result)+overhead > tr.rig.scriptMemory() {
			return true
		}
	}
	copies := 0
	if tr.sample.readsAllData() {
		copies = len(tr.sample.keys()) * o.shape.keys * o.shape.elements * (o.shape.size + elementOverhead) * tr.repeats(o.shape)
	}
	return o.replyBytes+overhead > 64*mib || o.sentBytes+overhead+copies > 96*mib
}

// memoryOf returns the most that a request may need beside what it stores. See reference/sizing.md, "Large transactions".
func (tr trial) memoryOf(o outcome) int {
	keys := len(tr.sample.keys()) * o.shape.keys
	changed := 0
	if tr.sample.mayWrite() {
		changed = max(o.sentBytes, o.changedBytes)
	}
	if tr.loadsWholeValues(o.shape) || tr.sample.uses("rename renamenx move copy") {
		changed += o.shape.bytes()
	}
	input := o.sentBytes
	if strings.HasPrefix(tr.form.name, "http") {
		input = 3 * o.sentBytes // twice, and in JSON
	}
	if tr.sample.uses("sort sort_ro") {
		input += o.shape.keys * o.shape.elements * (o.shape.size + elementOverhead)
	}
	return keys*kib + input + o.replyBytes + o.elements*elementOverhead + 2*changed
}

// requestMemory is what a request can have on a full node. See the same section.
func (s setup) requestMemory() int {
	return map[int]int{256: 78, 512: 126, 1024: 182}[s.memory/mib] * mib
}

// scriptMemory is what one script may use. See reference/limits.md, "Scripts", and reference/sizing.md for --client-memory.
func (s setup) scriptMemory() int { return max(s.memory/8, 64*mib) * 3 / 8 * 3 / 4 }

var limitPattern = regexp.MustCompile(`limit|exceeds? (the )?\d+|more than \d+|at most \d+|over \d+`)

func namesALimit(reply redis.Reply) bool {
	return isError(reply) && limitPattern.MatchString(reply.Text)
}

// isOverload reports whether a reply is one that a busy machine can cause. See redis.md, "Limits", for the durations, and
// reference/limits.md, "Near the limits". It is a fault only if each attempt gets one.
func isOverload(reply redis.Reply) bool {
	return slices.ContainsFunc([]string{"-TRYAGAIN", "-CLUSTERDOWN", "-UNKNOWN"}, func(code string) bool { return strings.HasPrefix(reply.Text, code) })
}
