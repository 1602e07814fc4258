package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

// kafka produces a record for each event, and waits until all replicas in sync have it. The record has the event's key, so those of one key
// are in one partition, in their order.
//
// A broker refuses a whole batch for one record, or for its size. So a record that was refused is sent again alone. Only that answer says
// whether it is unfit.
type kafka struct {
	remote  Remote
	topic   string
	batched *producer     // its batches fit the default limit of brokers
	single  *producer     // takes a record of any size
	turn    chan struct{} // has an element while single has a record
}

// largestBatch has room for any event with its key and header.
const largestBatch = op.MaxValueLimit + 64<<10

// lateEvent is the age from which a record gets the time of its delivery. A topic's retention counts from the timestamp, so it could delete
// a late event before anybody has read it.
const lateEvent = time.Hour

var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)

// NewKafka returns the target kafka://HOST:PORT,HOST:PORT/TOPIC. It connects when there is an event.
func NewKafka(r Remote) (Target, error) {
	rest, _ := strings.CutPrefix(r.URL, "kafka://")
	brokers, topic, _ := strings.Cut(rest, "/")
	switch {
	case strings.Contains(rest, "@"):
		return nil, errors.New("a URL of Kafka takes no login: use --to-user and RINGRAFT_TO_PASSWORD")
	case brokers == "" || !topicName.MatchString(topic):
		return nil, errors.New("the URL names no topic of Kafka, as kafka://localhost:9092/orders does")
	}
	opts := []kgo.Opt{kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.ClientID("ringraft"), kgo.ProducerLinger(0), kgo.DisableClientMetrics()}
	if r.TLS != nil {
		opts = append(opts, kgo.DialTLSConfig(r.TLS))
	}
	if r.User != "" {
		m, err := mechanismOf(r)
		if err != nil {
			return nil, err
		}
		opts = append(opts, kgo.SASL(m))
	}
	k := &kafka{
		remote: r, topic: topic, turn: make(chan struct{}, 1),
		batched: &producer{opts: opts}, single: &producer{opts: append(slices.Clip(opts), kgo.ProducerBatchMaxBytes(largestBatch))},
	}
	if _, err := k.batched.open(); err != nil { // it checks the addresses
		return nil, err
	}
	return k, nil
}

func mechanismOf(r Remote) (sasl.Mechanism, error) {
	switch strings.ToUpper(r.Mechanism) {
	case "PLAIN":
		return plain.Auth{User: r.User, Pass: r.Password}.AsMechanism(), nil
	case "SCRAM-SHA-256":
		return scram.Auth{User: r.User, Pass: r.Password}.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return scram.Auth{User: r.User, Pass: r.Password}.AsSha512Mechanism(), nil
	}
	return nil, fmt.Errorf("--to-sasl is %.40q; a login to Kafka needs PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", r.Mechanism)
}

func (k *kafka) Send(ctx context.Context, e client.OutboxEvent) error {
	err := k.produce(ctx, k.batched, e)
	if refusesRecord(err) {
		err = k.produceAlone(ctx, e)
	}
	if err != nil {
		return fmt.Errorf("event %s: producing to %s: %w", e.ID, k.topic, err)
	}
	return nil
}

func (k *kafka) produceAlone(ctx context.Context, e client.OutboxEvent) error {
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	err := k.produce(ctx, k.single, e)
	if refusesRecord(err) {
		return unfit{err}
	}
	return err
}

func (k *kafka) produce(ctx context.Context, p *producer, e client.OutboxEvent) error {
	ctx, cancel := k.remote.attempt(ctx)
	defer cancel()
	if e.Body == nil {
		e.Body = []byte{} // null would delete the key from a compacted topic
	}
	timestamp := e.Time
	if time.Since(timestamp) > lateEvent {
		timestamp = time.Now()
	}
	return p.produce(ctx, &kgo.Record{
		Topic: k.topic, Key: []byte(e.Key), Value: e.Body, Timestamp: timestamp.Truncate(time.Millisecond),
		Headers: []kgo.RecordHeader{
			{Key: "ringraft-id", Value: []byte(e.ID)},
			{Key: "ringraft-time", Value: e.Time.UTC().AppendFormat(nil, time.RFC3339Nano)},
		},
	})
}

// refusesRecord reports whether an error is about the records of a batch, and not about the topic or the connection.
func refusesRecord(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) ||
		errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp)
}

func (k *kafka) Close() error {
	k.batched.close()
	k.single.close()
	return nil
}

// producer is a client of Kafka that is replaced after a failure. An idempotent client never gives up a record that it has sent, whatever
// its context says. It could deliver that record after later ones of the key. A client also refuses a topic that was created again.
type producer struct {
	opts    []kgo.Opt
	trouble atomic.Pointer[error] // of the last connection. The client only retries after most of these

	mu     sync.Mutex
	client *kgo.Client // nil: the next record makes one
}

func (p *producer) produce(ctx context.Context, r *kgo.Record) error {
	c, err := p.open()
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	c.Produce(context.WithoutCancel(ctx), r, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err = <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err == nil || refusesRecord(err) {
		return err
	}
	if errors.Is(err, kgo.ErrClientClosed) {
		err = errors.New("the connection was closed after another event had failed")
	}
	if trouble := p.trouble.Load(); trouble != nil && !errors.Is(err, errors.Unwrap(*trouble)) {
		err = fmt.Errorf("%w: %w", err, *trouble)
	}
	p.drop(c)
	return err
}

func (p *producer) open() (c *kgo.Client, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.client == nil {
		p.client, err = kgo.NewClient(append(slices.Clip(p.opts), kgo.WithHooks(p))...)
	}
	return p.client, err
}

// drop closes a client, unless it was replaced. That fails all its records.
func (p *producer) drop(c *kgo.Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c == p.client {
		p.closeLocked()
	}
}

func (p *producer) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLocked()
}

func (p *producer) closeLocked() {
	if p.client != nil {
		p.client.Close()
		p.client = nil
	}
}

// OnBrokerConnect is a [kgo.HookBrokerConnect]. Its errors include those of TLS and SASL.
func (p *producer) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	switch {
	case err == nil:
		p.trouble.Store(nil)
	case !errors.Is(err, kgo.ErrClientClosed) && !errors.Is(err, context.Canceled):
		hint := ""
		if errors.Is(err, io.EOF) {
			hint = " (a broker hangs up if TLS, SASL or the password is not what it expects)"
		}
		err = fmt.Errorf("connecting to %s:%d: %w%s", broker.Host, broker.Port, err, hint)
		p.trouble.Store(&err)
	}
}
