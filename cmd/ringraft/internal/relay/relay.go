// Package relay delivers the events of an outbox to other systems. A target answers nil only if the other system has the event. Otherwise the
// event comes again: see client.Outbox.
//
//	webhook.go  a signed request to a URL
//	command.go  the standard input of a command, once for each event
//	stream.go   the standard input of a command that goes on running
//	nats.go     a subject of NATS
//	kafka.go    a topic of Kafka
//	aside.go    what becomes of an event that a target will never take
//	claim.go    keeps relays with different targets from sharing a group by accident
package relay

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/text/document"
)

// Target is a system that gets events. Several can be under way at the same time. Send returns soon after its context has ended.
type Target interface {
	Send(ctx context.Context, e client.OutboxEvent) error
	Close() error
}

// Remote describes a target in the network. Errors never repeat its URL, which may have a secret.
type Remote struct {
	URL     string
	Outbox  string
	Timeout time.Duration // for one attempt; 0 is answerTime
	TLS     *tls.Config   // nil: the URL says whether to use TLS, with the CAs of the system

	User, Password string // "": no login, or that in the URL
	Mechanism      string // of SASL, for Kafka
	Secret         string // for the signatures of a webhook
}

// answerTime is how long a target may take to answer, by default.
const answerTime = 15 * time.Second

// attempt returns the context of one attempt.
func (r Remote) attempt(ctx context.Context) (context.Context, context.CancelFunc) {
	return within(ctx, cmp.Or(r.Timeout, answerTime))
}

func within(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no answer within %v", timeout))
}

// Line returns an event as a line of JSON.
func Line(outbox string, e client.OutboxEvent) []byte {
	line, err := json.Marshal(struct {
		ID     string `json:"id"`
		Outbox string `json:"outbox"`
		document.KeyField
		document.ValueField
		Time     string `json:"time"`
		Missed   uint64 `json:"missed,omitempty"`
		Failures uint64 `json:"failures,omitempty"`
	}{
		e.ID, outbox, document.NewKey([]byte(e.Key)), document.NewValue(e.Body), e.Time.UTC().Format(time.RFC3339Nano), e.Missed, e.Failures,
	})
	if err != nil {
		panic(err) // it is made of strings, numbers and bytes
	}
	return append(line, '\n')
}
