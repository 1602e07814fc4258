package redisclients

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"
)

// A program of TestRecovery prints lines of the form CLIENT ACTIVITY EVENT [DETAIL]. The event is "done", "error" for a failed call, or
// "wrong" for a failed check of its own. The audit knows these activities, and demands only progress of all others:
//
//	writes          done                 the next number n is pushed to the list CLIENT:(n % 8)
//	reads           done WRITTEN READ    a read has followed the write of a growing number
//	locks           done FROM TO         the lock was held between these times, within its lease
//	messages        done CHANNEL NUMBER  from the channel news
//	shard-messages  done CHANNEL NUMBER  from the shard channels news:0 to news:3

const newsChannel = "news"

var shardChannels = []string{"news:0", "news:1", "news:2", "news:3"} // one in each quarter of the slots

type audit struct {
	mu         sync.Mutex
	activities map[string]*activity // by "CLIENT ACTIVITY"
	faults     []fault              // so far
	published  int                  // the number of the latest message
	findings   map[string]string    // the first one of each activity and fault
}

// activity is one loop of a client.
type activity struct {
	client client
	name   string

	done      int
	lastDone  time.Time
	lastError string
	outcomes  []outcome // one for each fault

	latest    map[string]int // the highest number of each channel
	received  map[int]bool
	probation map[string]int // after a duplicate, so many messages of the channel do not count as progress
	holds     []hold

	goal      int // for done, or for all of latest
	abandoned bool
}

type outcome struct {
	errors int
	pause  time.Duration // the longest
}

type hold struct{ from, to int64 }

func newAudit(m mode, programs []program) *audit {
	a := &audit{activities: map[string]*activity{}, findings: map[string]string{}}
	for _, p := range programs {
		for _, c := range p.clients {
			for _, name := range c.activities {
				if name != "shard-messages" || m.isCluster() {
					a.activities[c.name+" "+name] = newActivity(c, name)
				}
			}
		}
	}
	a.beginFault(startup)
	return a
}

func newActivity(c client, name string) *activity {
	act := &activity{client: c, name: name, latest: map[string]int{}, received: map[int]bool{}, probation: map[string]int{}}
	channels := map[string][]string{"messages": {newsChannel}, "shard-messages": shardChannels}
	for _, channel := range channels[name] {
		act.latest[channel] = 0
	}
	return act
}

func (a *audit) beginFault(f fault) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.faults = append(a.faults, f)
	for _, act := range a.activities {
		act.outcomes = append(act.outcomes, outcome{})
		if act.client.stalls[act.name] == f {
			act.abandoned = true
		}
	}
}

func (a *audit) nextMessage() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.published++
	return a.published
}

// record takes a line of a program.
func (a *audit) record(line string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	words := append(strings.SplitN(line, " ", 4), "", "", "")
	name := words[0] + " " + words[1]
	current := a.faults[len(a.faults)-1]
	err := fmt.Errorf("unexpected line %q", line)
	if act := a.activities[name]; act != nil {
		err = act.record(current, words[2], words[3])
	}
	if err != nil {
		subject := fmt.Sprintf("%s, %s", name, current)
		a.findings[subject] = cmp.Or(a.findings[subject], err.Error())
	}
}

func (act *activity) record(current fault, event, detail string) error {
	outcome := &act.outcomes[len(act.outcomes)-1]
	switch event {
	case "done":
		if act.done > 0 {
			outcome.pause = max(outcome.pause, time.Since(act.lastDone))
		}
		act.lastDone = time.Now()
		act.done++
		return act.check(detail)
	case "error":
		outcome.errors++
		act.lastError = detail
		if !slices.Contains(act.client.errorFree, current) {
			return nil
		}
	}
	return errors.New(event + " " + detail)
}

func (act *activity) check(detail string) error {
	switch act.name {
	case "reads":
		var written, read int
		_, err := fmt.Sscan(detail, &written, &read)
		if err == nil && read < written {
			return fmt.Errorf("read %d after the write of %d", read, written)
		}
		return err
	case "locks":
		var h hold
		_, err := fmt.Sscan(detail, &h.from, &h.to)
		if slices.ContainsFunc(act.holds, func(other hold) bool { return h.from < other.to && other.from < h.to }) {
			return fmt.Errorf("the lock had two holders between %d and %d", h.from, h.to)
		}
		act.holds = append(act.holds, h)
		return err
	case "messages", "shard-messages":
		var channel string
		var number int
		_, err := fmt.Sscan(detail, &channel, &number)
		return cmp.Or(err, act.checkMessage(channel, number))
	}
	return nil
}

func (act *activity) checkMessage(channel string, number int) error {
	const proofOfSingleDelivery = 10 // messages in a row
	switch {
	case act.received[number] && !act.client.overlaps:
		return fmt.Errorf("message %d of %s came twice", number, channel)
	case act.received[number]:
		act.probation[channel] = proofOfSingleDelivery
	case act.probation[channel] > 0:
		act.probation[channel]--
	default:
		act.latest[channel] = max(act.latest[channel], number)
	}
	act.received[number] = true
	return nil
}

// demandProgress sets goals that only work begun after now can reach.
func (a *audit) demandProgress(outage fault) {
	const underWay = 2
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, act := range a.activities {
		switch {
		case act.abandoned || slices.Contains(act.client.waitsOut, outage):
			act.goal = 0
		case len(act.latest) > 0 && slices.Contains(act.client.subscribersWaitOut, outage):
			act.goal = 0
		case len(act.latest) > 0:
			act.goal = a.published + 1
		case act.name == "writes" || act.name == "reads":
			act.goal = act.done + underWay + writerLists
		default:
			act.goal = act.done + underWay + 1
		}
	}
}

func (act *activity) isBehind() bool {
	if len(act.latest) > 0 {
		return slices.Min(slices.Collect(maps.Values(act.latest))) < act.goal
	}
	return act.done < act.goal
}

func (a *audit) hasProgressed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !slices.ContainsFunc(slices.Collect(maps.Values(a.activities)), (*activity).isBehind)
}

// abandonStalled describes the activities that are behind their goals. Later faults do not wait for them.
func (a *audit) abandonStalled() (stalled []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, act := range a.activities {
		if act.isBehind() {
			act.abandoned = true
			stalled = append(stalled, fmt.Sprintf("%s: goal %d, done %d, channels %v, last error %.300q", name, act.goal, act.done, act.latest, act.lastError))
		}
	}
	slices.Sort(stalled)
	return stalled
}

// acknowledgedWrites returns their number for each client.
func (a *audit) acknowledgedWrites() map[string]int {
	a.mu.Lock()
	defer a.mu.Unlock()
	writes := map[string]int{}
	for _, act := range a.activities {
		if act.name == "writes" {
			writes[act.client.name] = act.done
		}
	}
	return writes
}

func (a *audit) conclude() (findings []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for subject, finding := range a.findings {
		findings = append(findings, subject+": "+finding)
	}
	slices.Sort(findings)
	return findings
}

// summary is a table of the longest pauses, and of the errors.
func (a *audit) summary() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	kinds := slices.Compact(slices.Clone(a.faults))
	fmt.Fprint(table, "pause in ms: median (most) !errors\tdone")
	for _, kind := range kinds {
		fmt.Fprint(table, "\t", kind)
	}
	for _, name := range slices.Sorted(maps.Keys(a.activities)) {
		act := a.activities[name]
		fmt.Fprintf(table, "\n%s\t%d", name, act.done)
		for _, kind := range kinds {
			fmt.Fprint(table, "\t", act.summary(a.faults, kind))
		}
	}
	_ = table.Flush() // into memory
	return text.String()
}

func (act *activity) summary(faults []fault, kind fault) string {
	var pauses []int64
	failed := 0
	for i, o := range act.outcomes {
		if faults[i] == kind {
			pauses = append(pauses, o.pause.Milliseconds())
			failed += o.errors
		}
	}
	slices.Sort(pauses)
	text := fmt.Sprint(pauses[len(pauses)/2])
	if len(pauses) > 2 {
		text += fmt.Sprintf(" (%d)", slices.Max(pauses))
	}
	if failed > 0 {
		text += fmt.Sprint(" !", failed)
	}
	return text
}

func TestAuditFindsViolations(t *testing.T) {
	c := client{name: "c", activities: []string{"reads", "locks", "shard-messages"}, errorFree: []fault{split}}
	for _, tc := range []struct{ harmless, violation string }{
		{"c reads done 7 7", "c reads done 8 7"},
		{"c locks done 10 20", "c locks done 5 11"},
		{"c shard-messages done news:0 1", "c shard-messages done news:0 1"},
		{"c reads error MOVED", "c reads error MOVED"},
		{"c reads done 1 2", "c reads wrong type"},
		{"c reads done 1 1", "Exception"},
	} {
		a := newAudit(rangeMode, []program{{clients: []client{c}}})
		a.record(tc.harmless)
		a.beginFault(split)
		a.record(tc.violation)
		got := a.conclude()
		if len(got) != 1 || !strings.Contains(got[0], "split") {
			t.Errorf("%q: got %q, want one finding, in the split", tc, got)
		}
	}
}

func TestAuditTakesLastingDuplicatesForAStall(t *testing.T) {
	a := newAudit(rangeMode, []program{{clients: []client{{name: "c", activities: []string{"messages"}, overlaps: true}}}})
	deliver := func(copies int) (progressed bool) {
		a.demandProgress("")
		for range 20 {
			line := fmt.Sprint("c messages done news ", a.nextMessage())
			for range copies {
				a.record(line)
			}
		}
		return a.hasProgressed()
	}
	deliver(2)
	withDuplicates := deliver(2)
	without := deliver(1)
	if withDuplicates || !without {
		t.Errorf("progress with duplicates: %v, and without: %v", withDuplicates, without)
	}
}

func TestAuditWaitsForNewMessagesOfEachChannel(t *testing.T) {
	a := newAudit(rangeMode, []program{{clients: []client{{name: "c", activities: []string{"shard-messages"}}}}})
	old := a.nextMessage()
	a.demandProgress("")
	a.record(fmt.Sprint("c shard-messages done news:3 ", old))
	for _, channel := range shardChannels {
		if a.hasProgressed() {
			t.Fatalf("progress without a new message of %s", channel)
		}
		a.record(fmt.Sprint("c shard-messages done ", channel, " ", a.nextMessage()))
	}
	if !a.hasProgressed() {
		t.Error("no progress after a new message of each channel")
	}
}
