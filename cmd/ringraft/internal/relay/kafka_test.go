package relay

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

// TestKafkaGetsTheEventsOfAKeyInTheirOrder from brokers that the authors of the client have written for tests.
func TestKafkaGetsTheEventsOfAKeyInTheirOrder(t *testing.T) {
	t.Parallel()
	brokers, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(3, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer brokers.Close()
	k, err := NewKafka(Remote{URL: "kafka://" + brokers.ListenAddrs()[0] + "/orders"})
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	const keys, each = 5, 4
	for i := range keys * each {
		if err := k.Send(t.Context(), client.OutboxEvent{ID: strconv.Itoa(i), Key: strconv.Itoa(i % keys), Body: []byte(strconv.Itoa(i / keys))}); err != nil {
			t.Fatal(err)
		}
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(brokers.ListenAddrs()...), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	next := map[string]int{}
	for n := 0; n < keys*each; {
		records := reader.PollFetches(t.Context())
		if err := records.Err(); err != nil {
			t.Fatal(err)
		}
		records.EachRecord(func(r *kgo.Record) {
			if key := string(r.Key); string(r.Value) != strconv.Itoa(next[key]) || string(r.Headers[0].Value) != strconv.Itoa(next[key]*keys+int(key[0]-'0')) {
				t.Errorf("key %s has %s with headers %s, want event %d", key, r.Value, r.Headers, next[key])
			}
			next[string(r.Key)]++
			n++
		})
	}
	for _, bad := range []string{"kafka://localhost:9092", "kafka:///orders", "kafka://h/a/b", "kafka://h/orders?tls=true"} {
		if _, err := NewKafka(Remote{URL: bad}); err == nil {
			t.Errorf("%s is taken", bad)
		}
	}
}

// startKafka returns a broker with the topic orders, and its URL.
func startKafka(t *testing.T, opts ...kfake.Opt) (*kfake.Cluster, string) {
	t.Helper()
	broker, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Close)
	return broker, "kafka://" + broker.ListenAddrs()[0] + "/orders"
}

// eventOf returns an event that cannot be compressed.
func eventOf(size int) client.OutboxEvent {
	e := event
	e.Body = make([]byte, size)
	_, _ = rand.Read(e.Body) // it never fails
	return e
}

func TestKafkaGetsTheLargestEvent(t *testing.T) {
	t.Parallel()
	_, url := startKafka(t, kfake.BrokerConfigs(map[string]string{"message.max.bytes": "20000000"}))
	e := eventOf(op.MaxValueLimit)
	e.Key = string(make([]byte, op.MaxKey))
	if err := opened(t, NewKafka, Remote{URL: url, Timeout: time.Minute}).Send(t.Context(), e); err != nil {
		t.Error(err)
	}
}

// TestOnlyARecordThatKafkaRefusesAloneIsUnfit, not the others in its batch.
func TestOnlyARecordThatKafkaRefusesAloneIsUnfit(t *testing.T) {
	t.Parallel()
	_, url := startKafka(t, kfake.BrokerConfigs(map[string]string{"message.max.bytes": "10000"}))
	k := opened(t, NewKafka, Remote{URL: url})
	var sends sync.WaitGroup
	for _, size := range []int{6000, 6000, 20_000, 0, 6000, 2 << 20, 6000} {
		sends.Go(func() {
			if err := k.Send(t.Context(), eventOf(size)); size < 10_000 && err != nil || size > 10_000 && !isUnfit(err) {
				t.Errorf("%d bytes: %v", size, err)
			}
		})
	}
	sends.Wait()
}

func TestKafkaIsGivenUpWithARecordInFlight(t *testing.T) {
	t.Parallel()
	broker, url := startKafka(t)
	k := opened(t, NewKafka, Remote{URL: url})
	ctx, cancel := context.WithCancel(t.Context())
	broker.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		cancel()
		return nil, nil, true // no answer
	})
	wantError(t, k.Send(ctx, event), "canceled")
	if err := k.Send(t.Context(), event); err != nil {
		t.Error(err)
	}
}

func TestKafkaGetsEventsAfterItsTopicWasCreatedAgain(t *testing.T) {
	t.Parallel()
	broker, url := startKafka(t)
	k := opened(t, NewKafka, Remote{URL: url, Timeout: time.Second})
	sendUntilDelivered(t, k)
	if err := broker.DeleteTopic("orders"); err != nil {
		t.Fatal(err)
	}
	if err := broker.CreateTopic("orders", 1, nil); err != nil {
		t.Fatal(err)
	}
	sendUntilDelivered(t, k)
}

func TestKafkaWithTLSAndSASL(t *testing.T) {
	t.Parallel()
	server, own, _ := certificates(t)
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		_, url := startKafka(t, kfake.TLS(server), kfake.EnableSASL(), kfake.Superuser(mechanism, "ann", "secret"))
		if err := opened(t, NewKafka, Remote{URL: url, TLS: own, User: "ann", Password: "secret", Mechanism: mechanism}).Send(t.Context(), event); err != nil {
			t.Errorf("%s: %v", mechanism, err)
		}
	}
	_, err := NewKafka(Remote{URL: "kafka://h/orders", User: "ann", Mechanism: "GSSAPI"})
	wantError(t, err, "SCRAM-SHA-512")
}

func TestKafkaSaysWhyItIsNotReached(t *testing.T) {
	t.Parallel()
	server, own, _ := certificates(t)
	_, url := startKafka(t, kfake.TLS(server), kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", "secret"))
	_, stranger, _ := certificates(t)
	for want, r := range map[string]Remote{
		"unknown authority": {URL: url, TLS: stranger},
		"SASL":              {URL: url, TLS: own, User: "ann", Password: "wrong", Mechanism: "plain"},
		"UNKNOWN_TOPIC":     {URL: url + "2", TLS: own, User: "ann", Password: "secret", Mechanism: "plain"},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			var err error
			for r.Timeout = 250 * time.Millisecond; r.Timeout < time.Minute; r.Timeout *= 3 { // the machine may be busy
				if err = opened(t, NewKafka, r).Send(t.Context(), event); err == nil || strings.Contains(err.Error(), want) {
					break
				}
			}
			wantError(t, err, want)
		})
	}
}

func TestKafkaGetsALateEventWithThePresentTime(t *testing.T) {
	t.Parallel()
	broker, url := startKafka(t)
	target, err := NewKafka(Remote{URL: url})
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	begun := time.Now().Truncate(time.Millisecond)
	recent, late := begun.Add(-time.Minute), begun.Add(-8*24*time.Hour)
	for _, emitted := range []time.Time{recent, late} {
		if err := target.Send(t.Context(), client.OutboxEvent{ID: "1-1", Key: "k", Time: emitted}); err != nil {
			t.Fatal(err)
		}
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.ConsumeTopics("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	var records []*kgo.Record
	for len(records) < 2 {
		records = append(records, reader.PollFetches(t.Context()).Records()...)
	}
	if !records[0].Timestamp.Equal(recent) || records[1].Timestamp.Before(begun) {
		t.Errorf("the timestamps are %v and %v; want %v, and the present", records[0].Timestamp, records[1].Timestamp, recent)
	}
	if got, want := string(records[1].Headers[1].Value), late.UTC().Format(time.RFC3339Nano); got != want {
		t.Errorf("the header has %s; want %s", got, want)
	}
}
