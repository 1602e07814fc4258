package resp

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/functions"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// sender is a connection as its pipeline and its commands see it. See command.Client and handlers.Connection.
type sender struct{ conn *conn }

func (s sender) User() *access.User             { return s.conn.session.User() }
func (s sender) NewReply(proto int) wire.Reply  { return s.conn.pipeline.NewReply(proto) }
func (s sender) Find(name []byte) *command.Spec { return s.conn.server.catalog.Find(name) }
func (s sender) WillRead(q command.Request)     { s.conn.pipeline.WillRead(q) }
func (s sender) Monitored() bool                { return s.conn.server.monitors.any() }
func (s sender) Pool() *script.Pool             { return s.conn.server.scripts.Pool() }
func (s sender) AwaitPause()                    { s.conn.awaitPause() }
func (s sender) Wake()                          { s.conn.lender.loan.Wake() }
func (s sender) StepEnded()                     { s.conn.origin.NoteAnswered() }

func (s sender) Address() string { return s.conn.admin.Address() }
func (s sender) Ending() bool    { return s.conn.socket.Ending() }
func (s sender) Closed() bool    { return s.conn.ctx.Err() != nil }
func (s sender) Close()          { s.conn.Close() }

func (s sender) HasInput() bool { return len(s.conn.input.Unread()) > 0 || s.conn.socket.Waiting() }

func (s sender) RouteBlocked(key []byte) (changed <-chan struct{}, err error) {
	return s.conn.router.routeBlocked(key)
}

func (s sender) Redirect(key []byte) error {
	return s.conn.port.view().Redirect(command.SlotOfKey(key), false)
}

func (s sender) Serve(q command.Request, r *wire.Reply) error {
	err := s.conn.server.rowOf(q).serve(s.conn, q, r)
	return s.conn.server.asLoading(err)
}

func (s sender) Admits(cmd *command.Spec) bool {
	return !s.conn.screensKeys() && s.conn.admitCommand(command.Request{Spec: cmd, DB: s.conn.session.DB()}) == nil
}

func (s sender) ServesReads(key []byte) bool { return s.conn.router.servesReads(key) }

func (s sender) Uptime() time.Duration { return s.conn.server.admin.Uptime() }

func (s sender) Record(q *command.Request, queued []command.Request, size int, timing stats.Timing) {
	s.conn.admin.Record(q, queued, size, timing)
}

func (s sender) Receivers(ctx context.Context, shard bool, channel []byte) int64 {
	return s.conn.server.hub.Send(ctx, pubsub.Message{Kind: pubsub.CountReceivers, Shard: shard, Channel: channel})[0].Count
}

func (s sender) ScriptOfText(ctx context.Context, text string) (*script.Script, error) {
	return s.conn.server.scripts.ForEval(ctx, text, s.User())
}

func (s sender) ScriptOfSHA(ctx context.Context, sha string) (*script.Script, error) {
	return s.conn.server.scripts.Fetch(ctx, sha, s.User())
}

func (s sender) Function(ctx context.Context, name string) (*script.Function, error) {
	l, err := s.librariesFor(ctx, name)
	if err != nil {
		return nil, err
	}
	return l.Function(name), nil
}

func (s sender) librariesFor(ctx context.Context, function string) (*functions.Libraries, error) {
	if s.conn.session.ClusterPort {
		return s.conn.server.functions.Recent(ctx, function)
	}
	return s.conn.server.functions.Leased(ctx)
}
