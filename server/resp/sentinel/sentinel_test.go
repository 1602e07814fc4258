package sentinel

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func ledBy(node string) *View {
	return &View{Master: Instance{Node: node, Address: node + ":6379"}, Sentinels: []Instance{{"c", "c:26379", true}}}
}

// start returns the address of a server whose cluster has the user app.
func start(t *testing.T, view *View) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	log, users := slog.New(slog.DiscardHandler), access.NewDirectory()
	users.Set([]access.Account{{Name: "app", Secrets: []access.Secret{access.KeepSecret("right")}}})
	places := stream.NewPlaces(200, log)
	places.Reserve(100)
	s := NewServer(Config{
		Listener: l, Names: []string{"cache", "jobs"}, Node: "b", View: func() View { return *view },
		Offsets:  func(context.Context, []string) map[string]uint64 { return nil },
		Behind:   func(context.Context) map[string]bool { return map[string]bool{"late": true} },
		FailOver: func(context.Context) *op.Error { return op.Invalid("", "there is no replica") },
		Users:    users, Places: places, Memory: budget.New(64 << 20), Logger: log, DownAfter: 2 * time.Second,
	})
	served := make(chan error)
	go func() { served <- s.Serve() }()
	t.Cleanup(func() {
		if closing, serving := s.Close(), <-served; closing != nil || serving != nil {
			t.Errorf("Close: %v; Serve: %v", closing, serving)
		}
	})
	return l.Addr().String()
}

// ask returns all replies to some lines, with spaces for line ends.
func ask(t *testing.T, address, lines string) string {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, lines, "\nQUIT\n")
	replies, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(replies), "\r\n", " ")
}

func TestReplies(t *testing.T) {
	t.Parallel()
	view := ledBy("a")
	view.Replicas = []Instance{{"b", "b:6379", false}, {"c", "c:6379", true}}
	view.Silence = 70 * time.Millisecond
	address := start(t, view)
	_, port, _ := net.SplitHostPort(address)
	tooMany := "SUBSCRIBE"
	for i := range maxSubscriptions + 1 {
		tooMany += fmt.Sprint(" c", i)
	}
	for _, c := range []struct{ lines, want string }{
		{"SENTINEL get-master-addr-by-name cache", "*2 $1 a $4 6379 "},
		{"SENTINEL GET-PRIMARY-ADDR-BY-NAME other", "*-1 "},
		{"SENTINEL masters", "*2 *34 $4 name $5 cache $2 ip $1 a $4 port $4 6379 "},
		{"SENTINEL masters", "*34 $4 name $4 jobs $2 ip $1 a $4 port $4 6379 "},
		{"SENTINEL master jobs", "*34 $4 name $4 jobs "},
		{"SENTINEL get-master-addr-by-name jobs", "*2 $1 a $4 6379 "},
		{"SENTINEL failover jobs", "-NOAUTH"},
		{"INFO sentinel", "sentinel_masters:2 "},
		{"INFO sentinel", "master1:name=jobs,status=ok,address=a:6379"},
		{"HELLO 3\nSENTINEL master cache", "$4 mode $8 sentinel $7 modules *0 %17 $4 name"},
		{"SENTINEL sentinels cache", "s_down,sentinel"},
		{"SENTINEL slaves cache", "*2 *22 $4 name $6 b:6379 $2 ip $1 b $4 port $4 6379 "},
		{"SENTINEL replicas cache", "s_down,slave"},
		{"SENTINEL master cache", "last-ping-reply $2 70 $23 down-after-milliseconds $4 2000 "},
		{"SENTINEL master cache", "num-slaves $1 2"},
		{"CLIENT TRACKING ON OPTIN\nCLIENT NO-EVICT ON\nCLIENT NO-TOUCH ON\nCOMMAND DOCS", "+OK +OK +OK *0 "},
		{"CLIENT NO-EVICT perhaps", "-ERR"},
		{"SENTINEL ckquorum cache", "+OK 1 usable"},
		{"SENTINEL master other", "-ERR No such master"},
		{"SENTINEL master", "-ERR wrong number"},
		{"SENTINEL", "-ERR wrong number"},
		{"SENTINEL failover cache", "-NOAUTH"},
		{"AUTH app right\nSENTINEL failover cache", "-NOPERM"},
		{"SENTINEL failover other", "-ERR No such master"},
		{"INFO", "redis_mode:sentinel"},
		{"INFO server", "tcp_port:" + port + " uptime_in_seconds:"},
		{"HELLO 3\nSUBSCRIBE a\nINFO clients", "# Clients connected_clients:"},
		{"INFO sentinel", "name=cache,status=ok,address=a:6379"},
		{"ROLE", "*2 $8 sentinel *2 $5 cache $4 jobs"},
		{"GET k", "this is a Sentinel"},
		{"AUTH app right", "+OK +OK"},
		{"AUTH right", "-WRONGPASS"},
		{"HELLO 3 AUTH app wrong", "-WRONGPASS"},
		{"HELLO 3 AUTH app", "-ERR Syntax"},
		{"HELLO 4", "-NOPROTO"},
		{"CLIENT SETNAME shop\nCLIENT GETNAME", "+OK $4 shop"},
		{"SUBSCRIBE a a\nPING\nUNSUBSCRIBE\nPING", ":1 *2 $4 pong $0  *3 $11 unsubscribe $1 a :0 +PONG"},
		{tooMany, ":64 -ERR a Sentinel takes 64"},
		{"*1\r\n$9000000\r\n" + strings.Repeat("x", 2*maxRequest), "32 KiB"},
		{"*1\r\n?", "-ERR Protocol error"},
	} {
		if got := ask(t, address, c.lines); !strings.Contains(got, c.want) {
			t.Errorf("%.50q: got %q, want %q in it", c.lines, got, c.want)
		}
	}
}

func TestWithoutAMasterClientsAreSentOn(t *testing.T) {
	t.Parallel()
	for _, question := range []string{"master cache", "replicas cache", "get-master-addr-by-name cache"} {
		t.Run(question, func(t *testing.T) {
			t.Parallel()
			if got := ask(t, start(t, new(View)), "SENTINEL "+question); got != "" {
				t.Errorf("got %q, want a closed connection", got)
			}
		})
	}
}

func TestWithoutAMasterMonitorsLearnThatTheQuorumIsLost(t *testing.T) {
	t.Parallel()
	address := start(t, &View{Replicas: []Instance{{"b", "b:6379", false}}})
	got := ask(t, address, "INFO\nSENTINEL masters\nSENTINEL ckquorum cache\nSENTINEL replicas cache\nSENTINEL master cache\nPING\nSENTINEL get-master-addr-by-name cache")
	for _, want := range []string{"status=sdown,address=?:0,", "$2 ip $1 ? $4 port $1 0 $5 runid $0  $5 flags $26 s_down,master,", "-NOQUORUM 1 usable", "master-link-status $3 err"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
	if !strings.HasSuffix(got, "+PONG ") {
		t.Errorf("got %q, want a closed connection at the question for the address, and not before", got)
	}
}

func TestAReplicaThatCatchesUpHasNoLink(t *testing.T) {
	t.Parallel()
	for node, want := range map[string]string{"b": "$2 ok", "late": "$3 err"} {
		view := ledBy("a")
		view.Replicas = []Instance{{node, "b:6379", false}}
		if got := ask(t, start(t, view), "SENTINEL replicas cache"); !strings.Contains(got, "master-link-status "+want) {
			t.Errorf("%s: got %q, want the status %q", node, got, want)
		}
	}
}

func TestAReportTellsWhatWasLostAndWhen(t *testing.T) {
	t.Parallel()
	begin := time.Now()
	led := *ledBy("a")
	led.Epoch = 7
	unled := View{Replicas: []Instance{{"a", "a:6379", true}, {"b", "b:6379", false}}, Sentinels: led.Sentinels}
	past := history{}.after(led, begin).after(unled, begin.Add(time.Minute))
	got := newReport(unled, past, begin.Add(3*time.Minute))
	if got.Master != (Instance{"a", "a:6379", true}) || got.Epoch != 7 || len(got.Replicas) != 1 {
		t.Errorf("got %+v, want the last master as down, and not among the replicas", got.View)
	}
	if master, other := got.downTime(got.Master), got.downTime(got.Sentinels[0]); master != 2*time.Minute || other != 3*time.Minute || got.Silence != master {
		t.Errorf("the master is down for %v and silent for %v, and the Sentinel is down for %v; want 2m, 2m and 3m", master, got.Silence, other)
	}
}

func TestOnlySubscribersAreDisconnectedWithoutAMaster(t *testing.T) {
	t.Parallel()
	address := start(t, new(View))
	var conns []net.Conn
	for _, line := range []string{"PING", "SUBSCRIBE +switch-master"} {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintln(conn, line)
		conns = append(conns, conn)
	}
	monitor, subscriber := conns[0], conns[1]
	_, _ = io.ReadAll(subscriber) // until it is closed
	fmt.Fprintln(monitor, "INFO stats\nQUIT")
	got, _ := io.ReadAll(monitor)
	if !strings.Contains(string(got), "total_connections_received:2\r\ntotal_commands_processed:3\r\n") {
		t.Errorf("the monitor got %q, want the counts", got)
	}
}

func TestAQuestionWaitsForTheElection(t *testing.T) {
	t.Parallel()
	views := []*View{{}, ledBy("b")}
	s := Server{ctx: t.Context(), cfg: Config{View: func() (v View) { v, views = *views[0], views[1:]; return v }}}
	if got := s.awaitMaster().Master.Node; got != "b" {
		t.Errorf("the master is %q, want b", got)
	}
}

func TestChangesAreAnnouncedOnce(t *testing.T) {
	t.Parallel()
	var got string
	w := watcher{
		cfg:        &Config{Names: []string{"cache"}, Logger: slog.New(slog.DiscardHandler)},
		publish:    func(e event) { got += e.channel + " " + e.text + ";" },
		disconnect: func() { got += "disconnect;" },
	}
	back, now := ledBy("b"), time.Now()
	back.Sentinels[0].Down = false
	withReplica := func(down bool) *View {
		v := ledBy("b")
		v.Replicas = []Instance{{"a", "a:6379", down}}
		return v
	}
	for i, step := range []struct {
		view *View
		want string
	}{
		{new(View), ""}, {ledBy("a"), ""}, {new(View), ""}, {ledBy("a"), ""}, {new(View), ""},
		{ledBy("b"), "+sdown master cache a 6379;+switch-master cache a 6379 b 6379;"},
		{back, "+sentinel sentinel " + back.Sentinels[0].sentinelID() + " c 26379 @ cache b 6379;"}, {back, ""},
		{new(View), ""}, {new(View), "disconnect;"}, {new(View), ""}, {new(View), "disconnect;"},
		{withReplica(false), "+slave slave a:6379 a 6379 @ cache b 6379;"}, {withReplica(false), ""},
		{withReplica(true), "+sdown slave a:6379 a 6379 @ cache b 6379;"}, {withReplica(true), ""},
		{withReplica(false), "-sdown slave a:6379 a 6379 @ cache b 6379;"},
	} {
		got, now = "", now.Add(isolatedAfter/2)
		if w.note(*step.view, now); got != step.want {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
	}
}

func TestEachNameHasItsOwnEvents(t *testing.T) {
	t.Parallel()
	var got string
	w := watcher{
		cfg:     &Config{Names: []string{"cache", "jobs"}, Logger: slog.New(slog.DiscardHandler)},
		publish: func(e event) { got += e.channel + " " + e.text + ";" },
	}
	next := ledBy("b")
	next.Replicas = []Instance{{"a", "a:6379", false}}
	w.note(*ledBy("a"), time.Now())
	w.note(*next, time.Now())
	want := "+sdown master cache a 6379;+switch-master cache a 6379 b 6379;+sdown master jobs a 6379;+switch-master jobs a 6379 b 6379;" +
		"+slave slave a:6379 a 6379 @ cache b 6379;+slave slave a:6379 a 6379 @ jobs b 6379;"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPauseOfTheProcessDisconnectsNobody(t *testing.T) {
	t.Parallel()
	w := watcher{cfg: new(Config), disconnect: func() { t.Error("clients are disconnected") }}
	now := time.Now()
	w.note(*ledBy("a"), now)
	w.note(View{}, now.Add(time.Hour))
	w.note(View{}, now.Add(time.Hour+watchPeriod))
}
