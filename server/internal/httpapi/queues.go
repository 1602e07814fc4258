package httpapi

import (
	"cmp"
	"encoding/base64"
	"net/http"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/queue"
)

// Queues of jobs: see package queue.

func queueResources() []resource {
	return []resource{
		{path: "/-/queues", actions: []action{
			{method: http.MethodGet, id: "listQueues", summary: "The queues, up to 1000, and how many jobs they have.", query: []parameter{{"prefix", "of the names"}}, gives: "Queues", statuses: []int{200, 500, 503}, serve: (*call).listQueues},
		}},
		{path: "/-/queues/{key}", actions: []action{
			{method: http.MethodPost, id: "push", summary: "Put a job into a queue.", takes: "Job", gives: "Pushed", statuses: coordinationStatuses(), serve: withDocument((*call).push)},
			{method: http.MethodGet, id: "showQueue", summary: "How many jobs a queue has.", gives: "Queue", statuses: []int{200, 414, 500, 503}, serve: (*call).showQueue},
			{method: http.MethodPut, id: "pauseQueue", summary: "Pause or resume a queue.", takes: "Pause", gives: "Pause", statuses: coordinationStatuses(), serve: withDocument((*call).pauseQueue)},
			{method: http.MethodDelete, id: "dropQueue", summary: "Remove a queue with all its jobs.", statuses: []int{204, 404, 414, 500, 503, 504}, serve: (*call).dropQueue},
		}},
		{path: "/-/claims/{key}", actions: []action{
			{method: http.MethodPost, id: "claim", summary: "Claim jobs of a queue, and wait for them if asked.", takes: "Claim", gives: "Jobs", waits: true, statuses: coordinationStatuses(), serve: withDocument((*call).claimJobs)},
			{method: http.MethodPut, id: "settle", summary: "Settle a claimed job, and apply the effects atomically.", takes: "Settlement", gives: "Grant", statuses: coordinationStatuses(), serve: withDocument((*call).settle)},
		}},
		{path: "/-/jobs/{key}", actions: []action{
			{method: http.MethodGet, id: "listJobs", summary: "A page of the jobs in a state.", query: []parameter{{"state", "ready, delayed, claimed, behind, dead or done; default: dead"}, {"cursor", "the cursor from the previous page"}, {"limit", "jobs in the page, 1 to 1000; default: 100"}}, gives: "JobPage", statuses: []int{200, 414, 500, 503}, serve: (*call).listJobs},
			{method: http.MethodPost, id: "changeJobs", summary: "Let dead or delayed jobs begin at once, or remove jobs.", takes: "JobChange", gives: "Count", statuses: coordinationStatuses(), serve: withDocument((*call).changeJobs)},
		}},
	}
}

func (c *call) queue() queue.Queue { return queue.New(c.cluster(), string(c.key)) }

type jobDocument struct {
	document.ValueField
	ID       string  `json:"id"`
	Order    string  `json:"order"`
	Priority int     `json:"priority"`
	Delay    *string `json:"delay"`
	Attempts int     `json:"attempts"`
	Keep     *string `json:"keep"`
	Limit    int     `json:"limit"`
	Schedule string  `json:"schedule"` // its name
	Cron     string  `json:"cron"`
}

type pushedDocument struct {
	Job     uint64 `json:"job,omitempty"`
	Existed bool   `json:"existed"`
}

func (c *call) push(doc jobDocument) (answer, *problem) {
	delay, badDelay := duration("delay", doc.Delay, 0)
	keep, badKeep := duration("keep", doc.Keep, 0)
	body, badBody := bodyOf(doc.ValueField)
	if p := cmp.Or(badDelay, badKeep, badBody); p != nil {
		return answer{}, p
	}
	job := queue.Job{ID: doc.ID, Order: doc.Order, Priority: doc.Priority, Attempts: doc.Attempts, Delay: delay, Keep: keep, Body: body}
	if doc.Cron != "" || doc.Schedule != "" {
		return answerOf(pushedDocument{}, c.queue().Schedule(c.context(), doc.Schedule, doc.Cron, job))
	}
	pushed, err := c.queue().Limited(doc.Limit).Push(c.context(), job)
	return answerOf(pushedDocument{pushed.Number, pushed.Existed}, err)
}

type queueDocument struct {
	document.KeyField
	Ready   int  `json:"ready"`
	Delayed int  `json:"delayed"`
	Claimed int  `json:"claimed"`
	Behind  int  `json:"behind"`
	Dead    int  `json:"dead"`
	Done    int  `json:"done"`
	Paused  bool `json:"paused"`
}

func newQueue(s queue.Status) queueDocument {
	return queueDocument{document.NewKey([]byte(s.Name)), s.Ready, s.Delayed, s.Claimed, s.Behind, s.Dead, s.Done, s.Paused}
}

type queuesDocument struct {
	Queues []queueDocument `json:"queues"`
}

func (c *call) listQueues() (answer, *problem) {
	doc := queuesDocument{Queues: []queueDocument{}}
	for s, err := range queue.All(c.context(), c.cluster(), c.query.Get("prefix")) {
		if err != nil {
			return answer{}, trouble(err)
		}
		if !c.holdShown(s.Name) {
			return answer{}, c.errNoMemory()
		}
		if doc.Queues = append(doc.Queues, newQueue(s)); len(doc.Queues) == op.MaxKeys {
			break
		}
	}
	return c.readAnswer(doc)
}

func (c *call) showQueue() (answer, *problem) {
	s, err := c.queue().Status(c.context())
	return answerOf(newQueue(s), err)
}

type pauseDocument struct {
	Paused bool `json:"paused"`
}

func (c *call) pauseQueue(doc pauseDocument) (answer, *problem) {
	if doc.Paused {
		return answerOf(doc, c.queue().Pause(c.context()))
	}
	return answerOf(doc, c.queue().Resume(c.context()))
}

func (c *call) dropQueue() (answer, *problem) {
	existed, err := c.queue().Drop(c.context())
	if err == nil && !existed {
		return answer{}, notFound(string(c.key))
	}
	return noContent(err)
}

type claimDocument struct {
	Jobs   *int    `json:"jobs"`
	Lease  *string `json:"lease"`
	Wait   *string `json:"wait"`
	Worker string  `json:"worker"`
}

type claimedDocument struct {
	Job      uint64 `json:"job"`
	Token    uint64 `json:"token,omitempty"`
	Attempts int    `json:"attempts"`
	ID       string `json:"id,omitempty"`
	Order    string `json:"order,omitempty"`
	Reason   string `json:"reason,omitempty"`
	document.ValueField
}

type claimsDocument struct {
	Jobs []claimedDocument `json:"jobs"`
}

// shownJob returns a job for an answer. ok is false if there is no memory for it.
func (c *call) shownJob(a *queue.Attempt) (doc claimedDocument, ok bool) {
	return claimedDocument{a.Number, a.Token, a.Attempts, a.ID, a.Order, a.Reason, document.NewValue(a.Body)},
		c.holdShown(a.ID, a.Order, a.Reason, string(a.Body))
}

func (c *call) claimJobs(doc claimDocument) (answer, *problem) {
	lease, badLease := duration("lease", doc.Lease, standardLease)
	wait, badWait := waitOf(doc.Wait)
	if p := cmp.Or(badLease, badWait); p != nil {
		return answer{}, p
	}
	ctx, cancel, p := c.patient(wait)
	if p != nil {
		return answer{}, p
	}
	defer cancel()
	all, err := c.queue().ClaimWithin(ctx, valueOr(doc.Jobs, 1), lease, doc.Worker, wait)
	if err != nil {
		return answer{}, c.impatient(err)
	}
	jobs := claimsDocument{Jobs: []claimedDocument{}}
	for _, a := range all {
		shown, _ := c.shownJob(a) // the job has used up an attempt, so the worker gets it in any case
		jobs.Jobs = append(jobs.Jobs, shown)
	}
	return c.doneAnswer(jobs), nil
}

type settleDocument struct {
	Job     uint64               `json:"job"`
	Token   uint64               `json:"token"`
	Outcome string               `json:"outcome"`
	Reason  string               `json:"reason"`
	Time    *string              `json:"time"`
	Effects []document.Operation `json:"effects"`
	document.ValueField
}

func (c *call) settle(doc settleDocument) (answer, *problem) {
	after, badTime := duration("time", doc.Time, 0)
	value, badValue := bodyOf(doc.ValueField)
	effects, badEffects := effectsOf(doc.Effects)
	if p := cmp.Or(badTime, badValue, badEffects); p != nil {
		return answer{}, p
	}
	a := c.queue().Claimed(doc.Job, doc.Token)
	var outcome queue.Outcome
	switch doc.Outcome {
	case "done":
		outcome = queue.Done(value)
	case "again":
		outcome = queue.Again(after, doc.Reason)
	case "next":
		outcome = queue.Next(value, after)
	case "dead":
		outcome = queue.Dead(doc.Reason)
	case "extend":
		if len(doc.Effects) > 0 {
			return answer{}, invalid("effects", "come with the end of an attempt; extend has none")
		}
		if doc.Time == nil {
			after = standardLease
		}
		return answerOf(grantDocument{doc.Token}, a.Extend(c.context(), after))
	default:
		return answer{}, invalid("outcome", "is %.40q; it must be done, again, next, dead or extend", doc.Outcome)
	}
	return answerOf(grantDocument{doc.Token}, a.Settle(c.context(), outcome, effects...))
}

type storedDocument struct {
	claimedDocument
	Due    *time.Time `json:"due,omitempty"`
	Worker string     `json:"worker,omitempty"`
}

type jobPageDocument struct {
	Jobs []storedDocument `json:"jobs"`
	Next string           `json:"next,omitempty"`
}

func (c *call) listJobs() (answer, *problem) {
	state, limit := queue.StateDead, defaultPage
	if c.query.Has("state") {
		var err error
		if state, err = queue.ParseState(c.query.Get("state")); err != nil {
			return answer{}, badRequest("state", "%v", err)
		}
	}
	if text := c.query.Get("limit"); text != "" {
		var err error
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 || limit > queue.MaxJobs {
			return answer{}, badRequest("limit", "is %.40q; it must lie between 1 and %d", text, queue.MaxJobs)
		}
	}
	cursor, err := base64.RawURLEncoding.DecodeString(c.query.Get("cursor"))
	if err != nil {
		return answer{}, badRequest("cursor", "is not the next of a page")
	}
	page, next, err := c.queue().JobsPage(c.context(), state, cursor, limit)
	if err != nil {
		return answer{}, trouble(err)
	}
	doc := jobPageDocument{Jobs: []storedDocument{}, Next: base64.RawURLEncoding.EncodeToString(next)}
	for _, j := range page {
		shown, ok := c.shownJob(&j.Attempt)
		if !ok {
			return answer{}, c.errNoMemory()
		}
		s := storedDocument{claimedDocument: shown, Worker: j.Worker}
		if s.Token = 0; !j.Due.IsZero() { // only its worker may settle it
			s.Due = &j.Due
		}
		doc.Jobs = append(doc.Jobs, s)
	}
	return c.readAnswer(doc)
}

type jobChangeDocument struct {
	Change string   `json:"change"`
	Jobs   []uint64 `json:"jobs"`
}

type countDocument struct {
	Jobs int `json:"jobs"`
}

func (c *call) changeJobs(doc jobChangeDocument) (answer, *problem) {
	if len(doc.Jobs) > queue.MaxJobs {
		return answer{}, invalid("jobs", "are %d; the limit is %d", len(doc.Jobs), queue.MaxJobs)
	}
	change := queue.Queue.Retry
	switch doc.Change {
	case "retry":
	case "remove":
		change = queue.Queue.Remove
	default:
		return answer{}, invalid("change", "is %.40q; it must be retry or remove", doc.Change)
	}
	n, err := change(c.queue(), c.context(), doc.Jobs...)
	return answerOf(countDocument{n}, err)
}
