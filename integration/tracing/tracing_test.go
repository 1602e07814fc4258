package tracing

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

// TestCallsBecomeSpans below that of the program.
func TestCallsBecomeSpans(t *testing.T) {
	t.Parallel()
	spans := tracetest.NewSpanRecorder()
	tracer := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)).Tracer("test")
	cluster := server.NewLocal(t, server.LocalConfig{})
	c, err := client.New(t.Context(), client.Config{Endpoints: cluster.Endpoints(), Trace: With(tracer)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, order := tracer.Start(t.Context(), "order")
	if _, err := c.Set(ctx, "k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	order.End()
	for _, s := range spans.Ended() {
		if s.Name() == "ringraft set" && s.Parent().SpanID() == order.SpanContext().SpanID() && s.Status().Code == codes.Unset {
			return
		}
	}
	t.Errorf("no span of the write: %v", spans.Ended())
}

// TestASlowWriteHasSpansForItsStages, one after the other, up to its end.
func TestASlowWriteHasSpansForItsStages(t *testing.T) {
	t.Parallel()
	spans := tracetest.NewSpanRecorder()
	begun := time.Unix(1000, 0)
	With(sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)).Tracer("test"))(t.Context(), client.Request{
		Operation: "set", Node: "n1", Begun: begun, Took: 100 * time.Millisecond, Err: errors.New("full"),
		Queue: 10 * time.Millisecond, Log: 50 * time.Millisecond, Apply: 5 * time.Millisecond,
	})
	at := 35 * time.Millisecond
	for i, want := range []struct {
		name string
		took time.Duration
	}{{"queue", 10 * time.Millisecond}, {"log", 50 * time.Millisecond}, {"apply", 5 * time.Millisecond}} {
		s := spans.Ended()[i]
		if s.Name() != want.name || s.StartTime() != begun.Add(at) || s.EndTime() != begun.Add(at+want.took) {
			t.Errorf("%s from %v to %v, want %s at %v", s.Name(), s.StartTime().Sub(begun), s.EndTime().Sub(begun), want.name, at)
		}
		at += want.took
	}
	if whole := spans.Ended()[3]; whole.Status().Code != codes.Error || whole.EndTime() != begun.Add(at) {
		t.Errorf("%v until %v", whole.Status(), whole.EndTime())
	}
}

func TestACacheShowsInTheSpanOfItsCaller(t *testing.T) {
	t.Parallel()
	spans := tracetest.NewSpanRecorder()
	tracer := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)).Tracer("test")
	cluster := client.Config{Endpoints: server.NewLocal(t, server.LocalConfig{}).Endpoints()}
	users, err := cache.Dial[string](t.Context(), cluster, cache.Config{Timeout: time.Minute, OnEvent: OfCache(tracer, "users")})
	if err != nil {
		t.Fatal(err)
	}
	defer users.Close()
	ctx, page := tracer.Start(t.Context(), "page")
	for range 2 {
		if _, err := users.Get(ctx, "42", func(context.Context) (string, error) { return "ann", nil }); err != nil {
			t.Fatal(err)
		}
	}
	if err := users.Clear(ctx, ""); err == nil {
		t.Error("a cache without a prefix was cleared")
	}
	page.End()
	ended := spans.Ended()
	if len(ended) != 2 || ended[0].Name() != "cache load" || ended[0].Parent().SpanID() != page.SpanContext().SpanID() {
		t.Fatalf("the spans are %v, want a load below the page", ended)
	}
	var events []string
	for _, e := range ended[1].Events() {
		events = append(events, e.Name)
	}
	if want := []string{"cache miss", "cache hit", "exception"}; !slices.Equal(events, want) {
		t.Errorf("the page has the events %q, want %q", events, want)
	}
}
