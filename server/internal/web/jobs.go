package web

import (
	"context"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/reconcile"
	"github.com/ringraft/ringraft/saga"
)

// This file lists the jobs that people should look at: dead ones, sagas that are stuck or of which a step may have happened, and
// differences that a comparison has found. The list is ordered by queue, by state, and then as the queue orders that state.

const (
	// jobsAtOnce is how many jobs are read in one step. A page ends with the step that fills it.
	jobsAtOnce = 50
	// maxJobSteps limits the search for one page. Among many sagas that run well, a page can so be short, or empty.
	maxJobSteps = 200
)

var errNoJob = notFound("this job no longer exists: it is done, or somebody has removed it")

// listedStates returns the states in their order in the list.
func listedStates() []queue.State {
	return []queue.State{queue.StateDead, queue.StateDelayed, queue.StateReady, queue.StateClaimed}
}

// listedCounts returns the number of jobs in each of listedStates.
func listedCounts(s queue.Status) []int { return []int{s.Dead, s.Delayed, s.Ready, s.Claimed} }

type jobLine struct {
	Queue    string `json:"queue"`
	Job      uint64 `json:"job,string"`
	ID       string `json:"id"`
	State    string `json:"state"` // dead, difference or, of a saga, stuck or unknown
	Reason   string `json:"reason"`
	Owner    string `json:"owner,omitempty"` // of a difference
	Age      int64  `json:"age_ms"`
	Saga     string `json:"saga,omitempty"` // its name, if the job is one
	Step     string `json:"step,omitempty"`
	Attempts int    `json:"attempts"`
}

// jobPlace is the start of a page. In a request, it is the parameters jobs and cursor.
type jobPlace struct {
	Queue  text   `json:"queue"`
	Cursor string `json:"cursor"` // an index in listedStates, a dash, and the queue's cursor in hex; "" is the start of the queue
}

func parseJobCursor(given string) (state int, cursor []byte, err error) {
	if given == "" {
		return 0, nil, nil
	}
	index, digits, _ := strings.Cut(given, "-")
	state, badIndex := strconv.Atoi(index)
	cursor, badDigits := hex.DecodeString(digits)
	if badIndex != nil || badDigits != nil || state < 0 || state >= len(listedStates()) {
		return 0, nil, op.Invalid("cursor", "is %.32q; it must come from an earlier page", given)
	}
	return state, cursor, nil
}

// jobSearch collects one page.
type jobSearch struct {
	client *client.Client
	lines  []jobLine
	next   *jobPlace // set when the search stops before the end
	steps  int
}

// run searches the queues on a page of those that have jobs. The cursor is for the queue at which that page was asked to begin.
func (s *jobSearch) run(ctx context.Context, queues *window[queue.Status], givenCursor string) error {
	firstState, cursor, err := parseJobCursor(givenCursor)
	if err != nil {
		return err
	}
	for _, e := range queues.page {
		if !slices.Equal(e.name, queues.from) {
			firstState = 0
			cursor = nil
		}
		for state := firstState; state < len(listedStates()); state++ {
			err := s.searchState(ctx, e.value, state, cursor)
			if err != nil || s.next != nil {
				return err
			}
			cursor = nil
		}
	}
	if rest := queues.paging().Next; rest != nil {
		s.next = &jobPlace{Queue: *rest}
	}
	return nil
}

// searchState adds the notable jobs in one state of a queue, after a cursor.
func (s *jobSearch) searchState(ctx context.Context, status queue.Status, index int, cursor []byte) error {
	if listedCounts(status)[index] == 0 {
		return nil
	}
	q := queue.New(s.client, status.Name)
	state := listedStates()[index]
	_, isSaga := saga.NameOf(status.Name)
	if !isSaga && state != queue.StateDead && len(cursor) == 0 {
		// The jobs of a queue are alike. So the first one tells whether they are differences.
		first, _, err := s.step(ctx, q, state, nil, 1)
		if err != nil || len(first) == 0 {
			return err
		}
	}
	for {
		here := &jobPlace{textOf([]byte(status.Name)), strconv.Itoa(index) + "-" + hex.EncodeToString(cursor)}
		if s.steps >= maxJobSteps {
			s.next = here
			return nil
		}
		s.steps++
		lines, next, err := s.step(ctx, q, state, cursor, jobsAtOnce)
		if err != nil || next == nil {
			return err
		}
		if len(lines) > 0 && len(s.lines) >= jobsAtOnce {
			s.next = here
			return nil
		}
		s.lines = append(s.lines, lines...)
		cursor = next
	}
}

// step reads up to limit jobs, and returns the notable ones. next is nil if there was no job.
func (s *jobSearch) step(ctx context.Context, q queue.Queue, state queue.State, cursor []byte, limit int) (lines []jobLine, next []byte, err error) {
	page, next, err := q.JobsPage(ctx, state, cursor, limit)
	for _, j := range page {
		line := lineOf(q, j, direct.Of(s.client).Now())
		if slices.Contains([]string{"dead", "stuck", "unknown", "difference"}, line.State) {
			lines = append(lines, line)
		}
	}
	return lines, next, err
}

func lineOf(q queue.Queue, j queue.Stored, now time.Time) jobLine {
	line := jobLine{Queue: q.Name(), Job: j.Number, ID: j.ID, State: j.State.String(), Reason: j.Reason, Age: age(j.Pushed, now), Attempts: j.Attempts}
	if name, isSaga := saga.NameOf(q.Name()); isSaga {
		if s, err := saga.Read(name, j); err == nil {
			line.Saga, line.State, line.Step = name, s.Status(), s.State.Step
		}
	} else if d, differs := reconcile.ReadJob(j.Body); differs && j.State != queue.StateDead {
		line.State, line.Reason, line.Owner = "difference", string(d.Difference.Kind), d.Owner
	}
	return line
}

// jobDetail is all of a job, with one page of its body.
type jobDetail struct {
	jobLine
	MostAttempts int     `json:"most_attempts"` // 0: no limit
	Pushed       int64   `json:"pushed"`        // ms since the Unix epoch
	Worker       string  `json:"worker"`
	Order        string  `json:"order"`
	Priority     int     `json:"priority"`
	Progress     text    `json:"progress"`
	Body         excerpt `json:"body"`
}

func readJob(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	jobNumber, badJob := jobIn(r)
	offset, badOffset := number(r, "offset", op.MaxValueLimit)
	err := errors.Join(badJob, badOffset)
	if err != nil {
		return nil, err
	}
	q := queue.New(c, r.FormValue("queue"))
	j, found, err := q.Job(ctx, jobNumber)
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, errNoJob
	}
	detail := jobDetail{
		jobLine: lineOf(q, j, direct.Of(c).Now()), Pushed: j.Pushed.UnixMilli(), Worker: j.Worker, Order: j.Order, Priority: j.Priority,
		Progress: excerptOf(j.Result, 0, shownBytes).text, Body: excerptOf(j.Body, offset, shownBytes),
	}
	if j.Most != queue.Endless {
		detail.MostAttempts = j.Most
	}
	return detail, nil
}

func jobIn(r *http.Request) (uint64, error) {
	job, err := strconv.ParseUint(r.FormValue("job"), 10, 64)
	if err != nil {
		return 0, errors.New("job: a number is needed")
	}
	return job, nil
}
