package requests

// The workflows of outboxes, watches and loads.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
)

// outboxWorkflow has an event for each item. Its key is the item's name.
var outboxWorkflow = workflow{name: "outbox", isEvictable: true, steps: []step{
	{name: "emit", covers: "emit", stores: true, viaGo: forEach(goEmit), viaHTTP: httpEmit},
	{name: "read", viaGo: goReadEvents},
	{name: "consume", covers: "read-events take-events http:takeEvents http:settleEvents", viaGo: goConsume, viaHTTP: httpConsume},
	{name: "show", covers: "show-outbox scan-outboxes http:showOutbox http:listOutboxes", viaGo: goShowOutbox, viaHTTP: httpShowOutbox},
	{name: "drop", covers: "trim-outbox drop-outbox http:dropOutbox", viaGo: goDropOutbox, viaHTTP: httpDropOutbox},
}}

func (b *batch) outbox() client.Outbox { return b.client.OutboxAt(b.prefix) }

func goEmit(b *batch, i int) error {
	_, err := b.outbox().Emit(b.ctx, b.name(i), []byte(b.body(i)))
	return err
}

// httpEmit sends one transaction.
func httpEmit(b *batch) error {
	var then []object
	for i, name := range b.names() {
		then = append(then, object{"emit": object{"outbox": b.prefix, "key": name, "value": b.body(i)}})
	}
	return b.send(http.MethodPost, "/-/transactions", object{"then": then})
}

func goReadEvents(b *batch) error {
	return checkList(b.newTally(b.body), b.outbox().Events(b.ctx), func(e client.OutboxEvent) (string, string) { return e.Key, string(e.Body) })
}

func goConsume(b *batch) error {
	handled := b.newTally(b.body)
	err := b.outbox().Consume(b.ctx, "mail", func(_ context.Context, e client.OutboxEvent) error {
		handled.add(e.Key, string(e.Body))
		return nil
	}, client.UntilEmpty(), client.ConsumeLease(lease))
	return errors.Join(err, handled.check())
}

func httpConsume(b *batch) error {
	handled := b.newTally(b.body)
	for {
		taken, err := b.call(http.MethodPost, "/-/outboxes/"+b.prefix, object{"group": "mail", "limit": op.MaxKeys, "lease": lease.String()})
		if err != nil {
			return err
		}
		if len(taken.Events) == 0 {
			return handled.check()
		}
		for _, e := range taken.Events {
			handled.add(e.Key, e.Value)
		}
		if err := b.send(http.MethodPut, "/-/outboxes/"+b.prefix, object{"receipt": taken.Receipt}); err != nil {
			return err
		}
	}
}

func goShowOutbox(b *batch) error {
	var names []string
	for name, err := range b.client.Outboxes(b.ctx, b.prefix) {
		if err != nil {
			return err
		}
		names = append(names, name)
	}
	status, err := b.outbox().Status(b.ctx)
	return errors.Join(want(strings.Join(names, " "), b.prefix, nil), want(int(status.Events), b.shape.keys, err))
}

func httpShowOutbox(b *batch) error {
	list, listed := b.call(http.MethodGet, "/-/outboxes?prefix="+b.prefix, nil)
	var status struct{ Events int }
	err := b.callInto(&status, http.MethodGet, "/-/outboxes/"+b.prefix, nil)
	return errors.Join(want(len(list.Outboxes), 1, listed), want(status.Events, b.shape.keys, err))
}

func goDropOutbox(b *batch) error {
	removed, trimmed := b.outbox().Trim(b.ctx, client.TrimOptions{})
	existed, dropped := b.outbox().Drop(b.ctx)
	return errors.Join(want(int(removed), b.shape.keys, trimmed), want(existed, true, dropped))
}

func httpDropOutbox(b *batch) error { return b.send(http.MethodDelete, "/-/outboxes/"+b.prefix, nil) }

// watchWorkflow has a key for each item. The watches begin after the writes, so there are only as many as the smallest node keeps.
var watchWorkflow = workflow{name: "watch", limits: shape{keys: 2000}, steps: []step{
	{name: "begin", viaGo: goBeginWatch},
	{name: "write", stores: true, viaGo: forEach(goSet)},
	{name: "poll", covers: "follow http:watch", viaGo: goPoll, viaHTTP: httpPoll},
	{name: "stream", viaGo: goWatch, viaHTTP: httpStream},
	{name: "delete", viaGo: func(b *batch) error { return b.deleteKeys("") }},
}}

// watchedBody is what an event has of a value. See docs/native/http.md, "Watches".
func (b *batch) watchedBody(i int) string {
	if b.shape.size > kib {
		return ""
	}
	return b.body(i)
}

func goBeginWatch(b *batch) (err error) {
	_, b.cursor, err = b.client.WatchBatch(b.ctx, b.prefix, 1, 0, client.WatchPrefix())
	return err
}

func goSet(b *batch, i int) error {
	_, err := b.client.Set(b.ctx, b.name(i), []byte(b.body(i)))
	return err
}

func goPoll(b *batch) error {
	watched := b.newTally(b.watchedBody)
	for cursor := b.cursor; watched.isOpen(); {
		events, next, err := b.client.WatchBatch(b.ctx, b.prefix, op.MaxKeys, lease, client.WatchPrefix(), client.WatchFrom(cursor))
		if err := errors.Join(err, b.ctx.Err()); err != nil {
			return err
		}
		for _, e := range events {
			watched.add(e.Key, string(e.Value.Bytes))
		}
		cursor = next
	}
	return watched.check()
}

func httpPoll(b *batch) error {
	watched := b.newTally(b.watchedBody)
	for cursor := b.cursor; watched.isOpen(); {
		page, err := b.call(http.MethodGet, "/-/watch?wait=20s&prefix="+b.prefix+"&from="+cursor, nil)
		if err != nil {
			return err
		}
		for _, e := range page.Events {
			watched.add(e.Key, e.Value)
		}
		cursor = page.Next
	}
	return watched.check()
}

func goWatch(b *batch) error {
	watched := b.newTally(b.watchedBody)
	for e, err := range b.client.Watch(b.ctx, b.prefix, client.WatchPrefix(), client.WatchFrom(b.cursor)) {
		if err != nil {
			return err
		}
		watched.add(e.Key, string(e.Value.Bytes))
		if !watched.isOpen() {
			break
		}
	}
	return watched.check()
}

func httpStream(b *batch) error {
	req, err := http.NewRequestWithContext(b.ctx, http.MethodGet, "http://"+b.front.http+"/-/watch?prefix="+b.prefix+"&from="+b.cursor, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", "text/event-stream")
	res, err := b.open(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	watched := b.newTally(b.watchedBody)
	lines := bufio.NewScanner(res.Body)
	for watched.isOpen() && lines.Scan() {
		text, isEvent := strings.CutPrefix(lines.Text(), "data: ")
		if !isEvent {
			continue
		}
		var e reply
		if json.Unmarshal([]byte(text), &e) != nil || e.Event == "" {
			return fmt.Errorf("the stream has %s", text)
		}
		watched.add(e.Key, e.Value)
	}
	return errors.Join(lines.Err(), watched.check())
}

// loadsWorkflow has a key for each item. Only the Go client can load them.
var loadsWorkflow = workflow{name: "loads", steps: []step{
	{name: "fail", covers: "renew-loads share-loads", viaGo: forEach(goFailToLoad)},
	{name: "load", covers: "claim-loads claim-lasting", stores: true, viaGo: forEach(goLoad)},
	{name: "await", covers: "await-loads watch-loads", viaGo: forEach(goAwaitLoad)},
	{name: "near", covers: "follow-keys", viaGo: goNear},
	{name: "clear", covers: "clear", viaGo: goClear},
}}

// goClear deletes the keys one by one where the cluster's level lacks the operation.
func goClear(b *batch) error {
	cluster := direct.Of(b.client).CacheAside()
	if !compat.At(cluster.Caller.Map().FeatureLevel).LastingLoads {
		return b.deleteKeys("")
	}
	return cluster.Clear(b.ctx, b.prefix)
}

var errNoSource = errors.New("the source is down")

func goFailToLoad(b *batch, i int) error {
	_, err := b.client.GetOrLoad(b.ctx, b.name(i), client.Loader{Load: func(context.Context) ([]byte, error) { return nil, errNoSource }})
	if errors.Is(err, errNoSource) {
		return nil
	}
	return errors.Join(errors.New("the error of the source is missing"), err)
}

func goLoad(b *batch, i int) error {
	v, err := b.client.GetOrLoad(b.ctx, b.name(i), client.Loader{Load: func(context.Context) ([]byte, error) { return []byte(b.body(i)), nil }})
	return want(string(v.Bytes), b.body(i), err)
}

// goAwaitLoad sends the operation by itself, since a client sends it only while another one loads.
func goAwaitLoad(b *batch, i int) error {
	loads := []op.Load{{Key: []byte(b.name(i))}}
	var request op.Op = op.AwaitLoads{Loads: loads, Wait: op.MaxWait}
	if i%2 == 1 && compat.At(direct.Of(b.client).CacheAside().Caller.Map().FeatureLevel).LastingLoads {
		request = op.WatchLoads{Loads: loads, Tokens: []uint64{1}, Since: []uint64{1}, Wait: op.MaxWait}
	}
	res, err := direct.Of(b.client).Ask(b.ctx, request, client.Session)
	if err := want(len(res.Items), 1, err); err != nil {
		return err
	}
	return want(string(res.Items[0].Value), b.body(i), nil)
}

func goNear(b *batch) error {
	near, err := b.client.Near(b.ctx, client.NearPrefix(b.prefix))
	if err != nil {
		return err
	}
	defer near.Close()
	return b.each(func(i int) error {
		v, err := near.Get(b.ctx, b.name(i))
		return want(string(v.Bytes), b.body(i), err)
	})
}
