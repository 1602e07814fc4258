package server

import (
	"context"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// makeBacklogs leaves work in queues, outboxes and sagas. Two events expire after a minute.
func makeBacklogs(t *testing.T, c *client.Client) {
	t.Helper()
	ctx := t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"mail", "\xff\n", "\xfe\n", "(other)"} {
		must(queue.New(c, name).PushAll(ctx, []queue.Job{{}, {}, {}, {Delay: 24 * time.Hour}}))
	}
	must(queue.New(c, "due").Push(ctx, queue.Job{Delay: time.Minute}))
	order := saga.Saga[int]{Name: "order", Pivot: saga.Step[int]{Name: "pay", Do: saga.Nothing[int]}}
	for i := range 40 {
		if i == 2 {
			order.Within = time.Nanosecond
		}
		must(order.Start(ctx, c, strconv.Itoa(i), 0))
	}
	for _, name := range []string{"mail", "saga/order"} {
		claimed, err := queue.New(c, name).Claim(ctx, 1, time.Minute, "worker")
		must(nil, err)
		must(nil, claimed[0].Settle(ctx, queue.Dead("broken")))
	}
	orders := c.OutboxAt("orders")
	must(orders.Emit(ctx, "k", nil, client.WithTTL(time.Minute)))
	must(nil, orders.Consume(ctx, "relay", func(context.Context, client.OutboxEvent) error { return nil }, client.UntilEmpty()))
	must(orders.Emit(ctx, "k", nil, client.WithTTL(time.Minute)))
	for i := range 10 {
		must(orders.Emit(ctx, "k", nil))
		must(c.OutboxAt("orders.relay.aside").Emit(ctx, strconv.Itoa(i), nil))
	}
}

func exposed(g prometheus.Gatherer) string {
	out := httptest.NewRecorder()
	promhttp.HandlerFor(g, promhttp.HandlerOpts{}).ServeHTTP(out, httptest.NewRequest("GET", "/", nil))
	return out.Body.String()
}

// awaitSums scrapes all nodes until each series adds up to what is wanted, and returns their metrics.
func awaitSums(t *testing.T, nodes []*Node, want map[string]float64) (text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*localPatience)
	defer cancel()
	for try := 0; ; try++ {
		text = ""
		for _, n := range nodes {
			text += exposed(n.metrics())
		}
		wrong := map[string]float64{}
		for series, value := range want {
			if got := sumOfSeries(t, text, series); got != value {
				wrong[series] = got
			}
		}
		if len(wrong) == 0 {
			return text
		}
		if (backoff.Backoff{Min: 10 * time.Millisecond, Max: time.Second}).Pause(ctx, try) != nil {
			t.Fatalf("got %v, want %v", wrong, want)
		}
	}
}

func sumOfSeries(t *testing.T, text, series string) float64 {
	t.Helper()
	return sum(t, strings.ReplaceAll(text, "ringraft_"+series, "chosen{}"), "chosen")
}

func TestNodesTogetherReportEachBacklogOnce(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	cluster := NewLocal(t, LocalConfig{Nodes: 3, Groups: 3, Clock: func() int64 { return time.Now().UnixMilli() + ahead.Load() }})
	c, err := client.New(t.Context(), client.Config{Endpoints: cluster.Endpoints()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	makeBacklogs(t, c)
	ahead.Store(time.Hour.Milliseconds())
	want := map[string]float64{
		`queue_jobs{queue="mail",state="ready"}`:                  2,
		`queue_jobs{queue="mail",state="delayed"}`:                1,
		`queue_jobs{queue="mail",state="dead"}`:                   1,
		`queue_jobs{queue="\\xff\\n",state="ready"}`:              3,
		`queue_jobs{queue="\\x28other)",state="ready"}`:           3,
		`queue_jobs{queue="saga/order",state="dead"}`:             0,
		`sagas_unfinished{saga="order"}`:                          40,
		`sagas_stuck{saga="order"}`:                               39,
		`outbox_events{outbox="orders"}`:                          10,
		`outbox_pending_events{consumer="relay",outbox="orders"}`: 10,
		`outbox_dropped_events{consumer="relay",outbox="orders"}`: 1,
		`outbox_dead_letters{outbox="orders"}`:                    0,
		`outbox_dead_letters{outbox="orders.relay.aside"}`:        10,
	}
	text := awaitSums(t, cluster.runningLocked(), want)
	for _, series := range []string{
		`queue_oldest_age_seconds{queue="mail"}`, `queue_oldest_age_seconds{queue="due"}`, `sagas_oldest_age_seconds{saga="order"}`,
		`outbox_pending_age_seconds{consumer="relay",outbox="orders"}`,
	} {
		if got := sumOfSeries(t, text, series); got < 3000 || got > 7000 {
			t.Errorf("%s is %v, want about an hour", series, got)
		}
	}
	cluster.Stop("n1")
	awaitSums(t, cluster.runningLocked(), want)
}
