package redisclients

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/hibiken/asynq"
)

var (
	numJobs  = flag.Int("jobs", 100, "how many jobs TestNoJobIsLost puts into each queue")
	numKills = flag.Int("kills", 1, "how many nodes it kills meanwhile")
	waitLong = flag.Bool("wait", false, "wait until it has seen each job done: Asynq gives a job that was on its way to a worker to another one after two minutes")
)

// TestNoJobIsLost has BullMQ and Asynq do jobs while nodes are killed. "make demo-jobs" runs it with more of both.
func TestNoJobIsLost(t *testing.T) {
	t.Parallel()
	fmt.Println("installing BullMQ, and starting three nodes")
	needPackages(t)
	d := start(t)
	address := d.balance(t)
	queues := []*queue{bullMQ(t, address), asynqQueue(t, address)}
	defer printResult(queues)
	began := time.Now()
	show := func(event string) {
		fmt.Printf("%5.0f s", time.Since(began).Seconds())
		for _, q := range queues {
			c := q.count()
			fmt.Printf("   %s: %d sent, %d done", q.library, c.sent, c.done)
		}
		fmt.Println("   " + event)
	}
	put := 0
	for kill := range *numKills {
		node := d.leader(t)
		part := *numJobs*(kill+1) / *numKills - put
		for _, q := range queues {
			q.put(put, put+part)
		}
		put += part
		for _, q := range queues {
			q.await(t, put-part/2, show)
		}
		if kill%2 == 1 { // a follower
			node = 1 + (node+rand.IntN(nodes-1))%nodes
		}
		d.kill(t, node)
		show(fmt.Sprintf("n%d is killed", node))
	}
	for _, q := range queues {
		q.await(t, put, show)
	}
}

func printResult(queues []*queue) {
	for _, q := range queues {
		if c := q.count(); c.kept > 0 {
			fmt.Printf("%s: %d jobs were on their way to a worker. Another one will do them\n", q.library, c.kept)
		}
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nLIBRARY\tSENT\tDONE\tLOST\tDONE TWICE")
	for _, q := range queues {
		c := q.count()
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\n", q.library, c.sent, c.done, max(0, c.sent-c.done-c.kept), c.again)
	}
	fmt.Fprintln(table)
	_ = table.Flush()
}

// queue is a job queue that a library keeps in the cluster. Each job is a number.
type queue struct {
	library string
	put     func(from, to int) // begins to send the jobs from from up to, but not with, to
	kept    func() []int       // the jobs that the library may have to give to another worker, which takes minutes; nil: none

	mu      sync.Mutex
	counted count
	did     map[int]bool
	waiting []int // what kept has told last
}

// count is what has become of the jobs.
type count struct {
	sent, done int
	again      int // how often a job was done that had been done before
	kept       int // jobs that another worker will do
}

func (q *queue) count() count {
	q.mu.Lock()
	defer q.mu.Unlock()
	c := q.counted
	for _, job := range q.waiting {
		if !q.did[job] {
			c.kept++
		}
	}
	return c
}

func (q *queue) noteSent() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.counted.sent++
}

func (q *queue) noteDone(job int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.did[job] {
		q.counted.again++
		return
	}
	q.did[job] = true
	q.counted.done++
}

// noteKept notes the jobs that another worker will do, unless the test waits for them.
func (q *queue) noteKept() {
	if q.kept == nil || *waitLong {
		return
	}
	kept := q.kept()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = kept
}

// await returns when so many jobs are sent, and done or kept for another worker. It shows the progress. The jobs are lost if nothing happens
// for minutes.
func (q *queue) await(t *testing.T, jobs int, show func(event string)) {
	t.Helper()
	const longest, between = patience, 5 * time.Second
	before, since, shown := q.count(), time.Now(), time.Now()
	for {
		q.noteKept()
		now := q.count()
		switch {
		case now.done+now.kept >= jobs && now.sent >= jobs:
			return
		case now != before:
			before, since = now, time.Now()
		case time.Since(since) > longest:
			t.Fatalf("%s: nothing has happened for %v; %d jobs are sent and %d done, want %d", q.library, longest, now.sent, now.done, jobs)
		}
		if time.Since(shown) > between {
			shown = time.Now()
			show("")
		}
		<-time.After(20 * time.Millisecond)
	}
}

// bullMQ starts testdata/libraries/npm/jobs.js, which both sends jobs and does them.
func bullMQ(t *testing.T, address string) *queue {
	t.Helper()
	cmd := exec.Command("node", "jobs.js")
	cmd.Dir = needPackages(t)
	cmd.Env = append(os.Environ(), "ADDRESS="+address)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	q := &queue{library: "BullMQ", did: map[int]bool{}, put: func(from, to int) { fmt.Fprintln(stdin, from, to) }}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			var event string
			var job int
			switch _, err := fmt.Sscan(lines.Text(), &event, &job); {
			case err != nil:
				t.Errorf("%s: %s", q.library, lines.Text())
			case event == "sent":
				q.noteSent()
			default:
				q.noteDone(job)
			}
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("%s: %v", q.library, err)
		}
	}()
	t.Cleanup(func() {
		_ = stdin.Close()
		<-ended
	})
	return q
}

// asynqQueue sends jobs and does them in this process.
func asynqQueue(t *testing.T, address string) *queue {
	t.Helper()
	const callers = 20 // as in jobs.js
	redis := asynq.RedisClientOpt{Addr: address}
	client := open(t, asynq.NewClient(redis))
	server := asynq.NewServer(redis, asynq.Config{Concurrency: callers, LogLevel: asynq.FatalLevel, TaskCheckInterval: 100 * time.Millisecond})
	q := &queue{library: "Asynq", did: map[int]bool{}}
	inspector := open(t, asynq.NewInspector(redis))
	q.kept = func() (jobs []int) {
		tasks, _ := inspector.ListActiveTasks("default") // none if a node is away
		for _, task := range tasks {
			if job, err := strconv.Atoi(string(task.Payload)); err == nil {
				jobs = append(jobs, job)
			}
		}
		return jobs
	}
	if err := server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		job, err := strconv.Atoi(string(task.Payload()))
		if err == nil {
			q.noteDone(job)
		}
		return err
	})); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Shutdown)

	send := func(job int) error {
		// With an id of its own, a job that is sent again after a lost answer is the same one.
		task := asynq.NewTask("mail", []byte(strconv.Itoa(job)), asynq.TaskID(fmt.Sprint("mail-", job)))
		for {
			_, err := client.EnqueueContext(t.Context(), task)
			if err == nil || errors.Is(err, asynq.ErrTaskIDConflict) {
				q.noteSent()
				return nil
			}
			select {
			case <-t.Context().Done():
				return err
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	var senders sync.WaitGroup
	t.Cleanup(senders.Wait)
	q.put = func(from, to int) {
		for first := from; first < from+callers; first++ {
			senders.Go(func() {
				for job := first; job < to && send(job) == nil; job += callers {
				}
			})
		}
	}
	return q
}
