// Package tracing makes spans for OpenTelemetry of what a Ringraft client or cache does. Copy it into your program. It is a module of its own, so
// that programs without OpenTelemetry need not have it.
package tracing

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
)

// With returns a function for client.Config.Trace. Each request to a node becomes a span below that of the caller's context. A slow write
// has spans for its time in the leader's queue, in the log, and in the state machine.
func With(tracer trace.Tracer) func(context.Context, client.Request) {
	return func(ctx context.Context, r client.Request) {
		end := r.Begun.Add(r.Took)
		ctx, span := tracer.Start(ctx, "ringraft "+r.Operation, trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(r.Begun),
			trace.WithAttributes(attribute.String("db.system.name", "ringraft"), attribute.String("db.operation.name", r.Operation), attribute.String("ringraft.node", r.Node)))
		if r.Err != nil {
			span.SetStatus(codes.Error, r.Err.Error())
		}
		at := end.Add(-r.Queue - r.Log - r.Apply) // the answer needs no time, as far as anybody knows
		for _, stage := range []struct {
			name string
			took time.Duration
		}{{"queue", r.Queue}, {"log", r.Log}, {"apply", r.Apply}} {
			if stage.took > 0 {
				_, part := tracer.Start(ctx, stage.name, trace.WithSpanKind(trace.SpanKindInternal), trace.WithTimestamp(at))
				at = at.Add(stage.took)
				part.End(trace.WithTimestamp(at))
			}
		}
		span.End(trace.WithTimestamp(end))
	}
}

// OfCache returns a function for cache.Config.OnEvent. Hits, misses and errors become events of the caller's span, and each load becomes a
// span below it. Keys are left out, since they may be secret.
func OfCache(tracer trace.Tracer, name string) func(context.Context, cache.Event) {
	named := attribute.String("cache.name", name)
	return func(ctx context.Context, e cache.Event) {
		switch e.Kind {
		case cache.EventHit:
			trace.SpanFromContext(ctx).AddEvent("cache hit", trace.WithAttributes(named, attribute.Bool("cache.near", e.Near), attribute.Bool("cache.stale", e.Stale)))
		case cache.EventMiss:
			trace.SpanFromContext(ctx).AddEvent("cache miss", trace.WithAttributes(named, attribute.Bool("cache.bypassed", e.Err != nil)))
		case cache.EventError:
			trace.SpanFromContext(ctx).RecordError(e.Err, trace.WithAttributes(named))
		case cache.EventLoad:
			end := time.Now()
			_, span := tracer.Start(ctx, "cache load", trace.WithTimestamp(end.Add(-e.Took)), trace.WithAttributes(named, attribute.Int("cache.keys", e.Keys)))
			if e.Err != nil {
				span.SetStatus(codes.Error, e.Err.Error())
			}
			span.End(trace.WithTimestamp(end))
		}
	}
}
