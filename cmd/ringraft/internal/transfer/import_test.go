package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/media"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/transfer"
)

func TestImportOfAnExportRestoresEverything(t *testing.T) {
	t.Parallel()
	from, to := clitest.NewShell(t), clitest.NewShell(t)
	for i := range 20 {
		from.Put(t, "", fmt.Sprint("k", i), fmt.Sprint("v", i))
	}
	from.Put(t, "\x00\xff\n", "--key-base64", "/w==", "-")
	from.Put(t, "", "empty", "")
	from.Put(t, "", "short", "lived", "--ttl", "1h")
	exported := from.Run(t, "export")
	if exported.Code != console.ExitDone {
		t.Fatalf("export: exit code %d: %s", exported.Code, exported.Err)
	}
	to.RunWith(t, exported.Out, "import", "-", "-o", "json").Check(t, console.ExitDone, `{"lines":23,"stored":23,"failed":0}`+"\n", "")
	to.Run(t, "get", "k7").Check(t, console.ExitDone, "v7", "")
	to.Run(t, "get", "empty").Check(t, console.ExitDone, "", "")
	to.Run(t, "get", "--key-base64", "/w==").Check(t, console.ExitDone, "\x00\xff\n", "")
	if o := to.Run(t, "ttl", "short"); o.Code != console.ExitDone || o.Out == "none\n" {
		t.Errorf("ttl of the record that expires: exit code %d, %q", o.Code, o.Out)
	}
	if o := from.Run(t, "export", "--prefix", "k1"); strings.Count(o.Out, "\n") != 11 {
		t.Errorf("export --prefix k1 prints %q; want 11 records", o.Out)
	}
}

// TestImportOfAnExportKeepsMediaTypes, but not one that was of an earlier value.
func TestImportOfAnExportKeepsMediaTypes(t *testing.T) {
	t.Parallel()
	from, to := clitest.NewShell(t), clitest.NewShell(t)
	for key, of := range map[string]string{"page": "<p>", "changed": "what stood there before"} {
		from.Put(t, "", key, "<p>", "--ttl", "1h")
		record := op.Set{Key: testhash.Hash().MediaKey([]byte(key)), Value: media.Record("text/html; charset=utf-8", []byte(of))}
		if res := from.Cluster.Do(t.Context(), op.Request{Op: record}); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	exported := from.Run(t, "export")
	if n := strings.Count(exported.Out, `"media_type":"text/html; charset=utf-8"`); n != 1 {
		t.Errorf("the export has %d media types, want 1: %s", n, exported.Out)
	}
	to.RunWith(t, exported.Out, "import", "-", "-o", "json").Check(t, console.ExitDone, `{"lines":2,"stored":2,"failed":0}`+"\n", "")
	for key, want := range map[string]string{"page": "text/html; charset=utf-8", "changed": media.Bytes} {
		kept := to.Cluster.Do(t.Context(), op.Request{Op: op.Get{Key: testhash.Hash().MediaKey([]byte(key))}})
		if got := media.Of(kept.Value, []byte("<p>")); got != want || kept.Found && kept.TTL == 0 {
			t.Errorf("%s is %s with %d ms to live, want %s for as long as its value", key, got, kept.TTL, want)
		}
	}
	to.RunWith(t, `{"key":"a","value":"b","media_type":"no type"}`, "import", "-").
		Check(t, console.ExitFailed, "1 lines done, 0 records stored, 1 lines failed\n", "line 1: media_type: is")
}

func TestImportReportsBadLinesAndGoesOn(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	path := filepath.Join(t.TempDir(), "records")
	lines := `{"key":"a","value":"1"}
nonsense
{"key":"b","value":"2"}

{"key":"","value":"3"}
`
	if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	o := s.Run(t, "import", path, "-o", "json")
	o.Check(t, console.ExitFailed, `{"lines":5,"stored":2,"failed":2}`+"\n", "line 2: expected a JSON object")
	if !strings.Contains(o.Err, "line 5: key: has 0 bytes") {
		t.Errorf("messages %q; want line 5 in them", o.Err)
	}
	s.Run(t, "import", path, "--skip", "3").Check(t, console.ExitFailed, "5 lines done, 0 records stored, 1 lines failed\n", "line 5")
	s.Run(t, "import", path+"-absent").Check(t, console.ExitFailed, "", "no such file")
}

// TestImportTakesNoRecordsOfTheNodes: no client may write these.
func TestImportTakesNoRecordsOfTheNodes(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.RunWith(t, `{"key":"\u0000ringraft\u0000\u0000\u0005answer","value":"v"}`, "import", "-", "-o", "json").
		Check(t, console.ExitFailed, `{"lines":1,"stored":0,"failed":1}`+"\n", "choose another key")
}

func TestImportBlamesTheLineAtFault(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if txn, ok := req.Op.(txnop.Txn); ok && hasValue(txn, "bad") {
			return &proxy.Fault{Err: op.Invalid("then[0].value", "is bad")}
		}
		return nil
	})
	var in strings.Builder
	for i := range 40 {
		value := "good"
		if i == 20 {
			value = "bad"
		}
		fmt.Fprintf(&in, "{\"key\":\"k%d\",\"value\":%q}\n", i, value)
	}
	s.RunWith(t, in.String(), "import", "-", "-o", "json").
		Check(t, console.ExitFailed, `{"lines":40,"stored":39,"failed":1}`+"\n", "line 21: value: is bad")
}

func hasValue(txn txnop.Txn, value string) bool {
	return slices.ContainsFunc(txn.Then, func(o op.Op) bool { return string(o.(op.Set).Value) == value })
}

// tableStore is a cluster of one group that fails as it is told.
type tableStore struct {
	mu     sync.Mutex
	values map[string]string
	fail   func(txnop.Txn) error
}

func (s *tableStore) importer(t *testing.T, skip int64) *importer {
	placed := placement.Map{
		FeatureLevel: op.NewestFeatures, Settings: placement.Settings{MaxValueBytes: op.MaxValueLimit},
		Groups: []placement.Group{{ID: 1}}, Slots: slices.Repeat([]uint64{1}, op.Slots),
	}
	return newImporter(transfer.LoaderConfig{Cluster: s, Map: placed}, skip, func(line int64, err error) { t.Errorf("line %d: %v", line, err) })
}

func (s *tableStore) Ask(_ context.Context, o op.Op, _ client.Level) (op.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	txn := o.(txnop.Txn)
	if s.fail != nil {
		if err := s.fail(txn); err != nil {
			return op.Result{}, err
		}
	}
	for _, o := range txn.Then {
		s.values[string(o.(op.Set).Key)] = string(o.(op.Set).Value)
	}
	return op.Result{}, nil
}

// Resolve tells nothing.
func (s *tableStore) Resolve(context.Context, client.Ticket) (client.Resolution, error) {
	return client.Resolution{}, &client.UnknownOutcomeError{}
}

func linesOf(pairs int, keys int) string {
	var b strings.Builder
	for i := range pairs {
		fmt.Fprintf(&b, "{\"key\":\"k%d\",\"value\":\"%d\"}\n", i%keys, i)
	}
	return b.String()
}

func TestImportKeepsTheLastValueOfAKey(t *testing.T) {
	t.Parallel()
	s := &tableStore{values: map[string]string{}}
	im := s.importer(t, 0)
	if err := im.run(t.Context(), recordfile.JSONEntries(strings.NewReader(linesOf(5000, 10)))); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		if got, want := s.values[fmt.Sprint("k", i)], fmt.Sprint(4990+i); got != want {
			t.Errorf("k%d = %s, want %s", i, got, want)
		}
	}
	if got, want := im.counts(), (importCounts{Lines: 5000, Stored: 5000}); got != want {
		t.Errorf("counts %+v, want %+v", got, want)
	}
}

func TestARepeatedLineDoesNotOvertakeALaterOne(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		failures := []error{op.Invalid("value", "is bad"), op.Unavailable("nobody leads")} // of the batch, and of its first line alone
		s := &tableStore{values: map[string]string{}, fail: func(txnop.Txn) (err error) {
			if len(failures) > 0 {
				err, failures = failures[0], failures[1:]
			}
			return err
		}}
		if err := s.importer(t, 0).run(t.Context(), recordfile.JSONEntries(strings.NewReader(linesOf(2, 1)))); err != nil || s.values["k0"] != "1" {
			t.Errorf("k0 = %q, %v; want 1", s.values["k0"], err)
		}
	})
}

func TestImportOutlivesAFailover(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		failures := 3
		s := &tableStore{values: map[string]string{}, fail: func(txnop.Txn) error {
			if failures--; failures >= 0 {
				return op.UnknownOutcome("the leader is gone")
			}
			return nil
		}}
		im := s.importer(t, 0)
		if err := im.run(t.Context(), recordfile.JSONEntries(strings.NewReader(linesOf(100, 100)))); err != nil {
			t.Fatal(err)
		}
		if got, want := im.counts(), (importCounts{Lines: 100, Stored: 100}); got != want {
			t.Errorf("counts %+v, want %+v", got, want)
		}
	})
}

// TestImportAsksForLostAnswers and sends no second batch: the key is written once.
func TestImportAsksForLostAnswers(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	var first sync.Once
	var heal time.Time // longer after the first attempt than a call lasts
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() != op.CodeTxn {
			return nil
		}
		first.Do(func() { heal = time.Now().Add(3 * time.Second) })
		if time.Now().Before(heal) {
			return &proxy.Fault{Cut: true}
		}
		return nil
	})
	s.RunWith(t, linesOf(10, 1), "import", "-", "--timeout", "2s").Check(t, console.ExitDone, "10 lines done, 10 records stored, 0 lines failed\n", "")
	s.Run(t, "get", "k0", "-o", "json").Check(t, console.ExitDone, `{"key":"k0","value":"9","version":1,"ttl_ms":null}`+"\n", "")
}

// TestImportStopsAtWhatMayYetBeDone, where asking again tells nothing.
func TestImportStopsAtWhatMayYetBeDone(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		sets := 0
		s := &tableStore{values: map[string]string{}, fail: func(txnop.Txn) error {
			sets++
			return new(client.UnknownOutcomeError)
		}}
		im := s.importer(t, 0)
		if err := im.run(t.Context(), recordfile.JSONEntries(strings.NewReader(linesOf(100, 1)))); !errors.Is(err, op.ErrUnknownOutcome) {
			t.Fatalf("err = %v, want unknown", err)
		}
		if sets != 1 || im.counts().Stored != 0 {
			t.Errorf("put %d times, counts %+v; want one try", sets, im.counts())
		}
	})
}

func TestImportThatStopsSaysWhereToGoOn(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := &tableStore{values: map[string]string{}, fail: func(txn txnop.Txn) error {
			if hasValue(txn, "300") {
				return op.Unavailable("nobody leads")
			}
			return nil
		}}
		im := s.importer(t, 0)
		err := im.run(t.Context(), recordfile.JSONEntries(strings.NewReader(linesOf(1000, 1000))))
		if !errors.Is(err, op.ErrUnavailable) {
			t.Fatalf("err = %v, want unavailable", err)
		}
		reached := im.counts().Lines
		if reached > 300 {
			t.Errorf("%d lines are called done; line 301 is not", reached)
		}
		s.fail = nil
		again := s.importer(t, reached)
		if err := again.run(t.Context(), recordfile.JSONEntries(strings.NewReader(linesOf(1000, 1000)))); err != nil {
			t.Fatal(err)
		}
		if len(s.values) != 1000 || again.counts().Lines != 1000 {
			t.Errorf("%d records, counts %+v; want 1000", len(s.values), again.counts())
		}
	})
}

func TestImportEndsWhenItIsInterrupted(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	s := &tableStore{values: map[string]string{}}
	r, w := io.Pipe() // its reader blocks until the end of the test
	defer w.Close()
	ended := make(chan error)
	im := s.importer(t, 0)
	go func() { ended <- im.run(ctx, recordfile.JSONEntries(r)) }()
	if _, err := io.WriteString(w, linesOf(10, 10)); err != nil {
		t.Fatal(err)
	}
	interrupt()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("err = %v, want canceled", err)
	}
}

func TestWatermarkIsTheEndOfTheFirstRunOfLines(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		const first, count = 5, 30
		lines := make([]int64, count)
		for i := range lines {
			lines[i] = int64(first + 1 + i)
		}
		w := newWatermark(first)
		for _, line := range lines {
			w.hold(line)
			w.pass(line)
		}
		marked := map[int64]bool{}
		for _, line := range rapid.Permutation(lines).Draw(t, "order") {
			w.release(line)
			marked[line] = true
			want := int64(first)
			for marked[want+1] {
				want++
			}
			if w.reached != want {
				t.Fatalf("reached %d, want %d", w.reached, want)
			}
		}
		if len(w.open) != 0 {
			t.Fatalf("%d lines are still remembered", len(w.open))
		}
	})
}

// TestALineIsDoneWithItsLastPair: --skip must not pass the rest of a list that is in one line.
func TestALineIsDoneWithItsLastPair(t *testing.T) {
	t.Parallel()
	w := newWatermark(0)
	w.hold(1)
	w.hold(1)
	w.pass(2)
	for _, want := range []int64{0, 2} {
		if w.release(1); w.reached != want {
			t.Errorf("%d lines are done, want %d", w.reached, want)
		}
	}
}

func writeLines(t *testing.T, count int, line func(i int) string) string {
	t.Helper()
	var lines strings.Builder
	for i := range count {
		lines.WriteString(line(i) + "\n")
	}
	path := filepath.Join(t.TempDir(), "records")
	if err := os.WriteFile(path, []byte(lines.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestImportEvictsNothingSilently(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "cluster", "config", "set", "max-bytes", "1MiB").Check(t, console.ExitDone, "", "")
	s.Run(t, "cluster", "config", "set", "maxmemory-policy", "volatile-allstrings-lru").Check(t, console.ExitDone, "", "")
	record := func(keys int) func(int) string {
		return func(i int) string {
			return fmt.Sprintf(`{"key":"{a}%d","value":%q}`, i%keys, strings.Repeat("x", 10_000))
		}
	}
	tooLarge := writeLines(t, 150, record(150))
	s.Run(t, "import", tooLarge).Check(t, console.ExitFailed, "", "nothing was stored: the cluster is too small")
	for range 2 { // it fits because it overwrites its own keys, and those of the cluster
		s.Run(t, "import", writeLines(t, 160, record(80)), "--merge").Check(t, console.ExitDone, "160 lines done, 160 records stored, 0 lines failed\n", "")
	}

	lines, _ := os.ReadFile(tooLarge)
	if o := s.RunWith(t, string(lines), "import", "-", "--merge"); o.Code != console.ExitFailed || !strings.Contains(o.Err, "has evicted") {
		t.Errorf("standard input: exit code %d, %q; want a failure that counts the evicted keys", o.Code, o.Err)
	}
	var counts recordImportDocument
	s.Run(t, "import", tooLarge, "--merge", "--may-evict", "-o", "json").Parse(t, &counts)
	if counts.Stored != 150 || counts.Evicted < 40 {
		t.Errorf("with --may-evict: %+v; want 150 stored, and at least 40 evicted", counts)
	}
}

func TestAnImportOverwritesOnlyIfItIsTold(t *testing.T) {
	t.Parallel()
	node := clitest.StartNode(t, server.Config{Groups: 2, Redis: "127.0.0.1:0"})
	s := &clitest.Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": node.Native(), "RINGRAFT_TIMEOUT": "2m"}}
	s.Run(t, "set", "k1999", "newer")
	s.Run(t, "set", "@db3:bystander", "1")
	file := writeLines(t, 2000, func(i int) string { return fmt.Sprintf(`{"key":"k%d","value":"older"}`, i) })
	lines, _ := os.ReadFile(file)
	s.Run(t, "import", file).Check(t, console.ExitFailed, "", `nothing was stored: the cluster already has key "k1999"`)
	s.Run(t, "get", "k0").Check(t, console.ExitNotFound, "", "not found")
	if o := s.RunWith(t, string(lines), "import", "-"); o.Code != console.ExitFailed || !strings.Contains(o.Err, "--merge") {
		t.Errorf("a pipe: %+v", o)
	}
	s.Run(t, "get", "k1999").Check(t, console.ExitDone, "newer", "")
	s.RunWith(t, strings.Repeat(`{"key":"twice","value":"1"}`+"\n", 40_000), "import", "-").
		Check(t, console.ExitDone, "40000 lines done, 40000 records stored, 0 lines failed\n", "")

	broken := writeLines(t, 1, func(int) string { return `{"key":"a"` })
	s.Run(t, "import", broken, "--replace").Check(t, console.ExitFailed, "", "nothing was stored")
	s.Run(t, "import", file, "--merge").Check(t, console.ExitDone, "2000 lines done, 2000 records stored, 0 lines failed\n", "")
	s.Run(t, "get", "k1999").Check(t, console.ExitDone, "older", "")
	s.Run(t, "get", "@db3:bystander").Check(t, console.ExitDone, "1", "")
	s.Run(t, "import", file, "--replace").Check(t, console.ExitDone, "2000 lines done, 2000 records stored, 0 lines failed\n", "deleting")
	s.Run(t, "get", "@db3:bystander").Check(t, console.ExitNotFound, "", "not found")
}

func TestAnImportRevivesNoExpiredKey(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "set", "token", "valid", "--ttl", "1h")
	for _, flags := range [][]string{nil, {"--prefix", "t"}} {
		var line struct{ Expires time.Time }
		s.Run(t, append([]string{"export"}, flags...)...).Parse(t, &line)
		if left := time.Until(line.Expires); left < 30*time.Minute || left > 61*time.Minute {
			t.Errorf("export %v: the key expires at %v", flags, line.Expires)
		}
	}
	const past = `"expires":"2020-01-01T00:00:00Z"`
	input := `{"key":"token","value":"old","ttl":"1h",` + past + "}\n" +
		`{"key":"l","type":"list","elements":[["a"]],"more":true,` + past + "}\n" +
		`{"key":"l","type":"list","elements":[["b"]],"from":1,"ttl":"1h",` + past + "}\n"
	s.RunWith(t, input, "import", "-").Check(t, console.ExitDone, "3 lines done, 0 records stored, 0 lines failed, 2 had expired\n", "")
	s.Run(t, "get", "token").Check(t, console.ExitDone, "valid", "")
	s.Run(t, "get", "l").Check(t, console.ExitNotFound, "", "not found")
}

func TestRecordsWithDifferentTTLsShareBatches(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		batches := 0
		s := &tableStore{values: map[string]string{}, fail: func(txnop.Txn) error {
			batches++
			return nil
		}}
		var lines strings.Builder
		for i := range 10_000 {
			fmt.Fprintf(&lines, `{"key":"k%d","value":"v","ttl":"%ds"}`+"\n", i, 1+i)
		}
		err := s.importer(t, 0).run(t.Context(), recordfile.JSONEntries(strings.NewReader(lines.String())))
		if err != nil || len(s.values) != 10_000 || batches > 8 {
			t.Errorf("%d keys in %d batches, %v; want 10000 in at most 8", len(s.values), batches, err)
		}
	})
}

func TestAUserImportsAndExportsItsOwnKeys(t *testing.T) {
	t.Parallel()
	s := clitest.NewDirectShell(t)
	var root, user struct{ Secret string }
	s.Run(t, "user", "add", "root", "--may", "admin", "-o", "json").Parse(t, &root)
	s.Env["RINGRAFT_USER"], s.Env["RINGRAFT_SECRET"] = "root", root.Secret
	s.Run(t, "user", "add", "app", "--writes", "app:", "--may", "scan", "-o", "json").Parse(t, &user)
	s.Env["RINGRAFT_USER"], s.Env["RINGRAFT_SECRET"] = "app", user.Secret
	own := `{"key":"app:page","value":"<p>","media_type":"text/html"}` + "\n" + `{"key":"app:list","type":"list","elements":[["a"]]}` + "\n"
	s.RunWith(t, own+`{"key":"other","value":"v"}`, "import", "-", "--merge").
		Check(t, console.ExitFailed, "3 lines done, 2 records stored, 1 lines failed\n", "line 3: ")
	exported := s.Run(t, "export", "--prefix", "app:")
	if got, want := slices.Sorted(strings.Lines(exported.Out)), slices.Sorted(strings.Lines(own)); !slices.Equal(got, want) {
		t.Errorf("the export has %q, want %q (%s)", got, want, exported.Err)
	}
}

func TestACollectionOverwritesALockAndKeepsItsTTL(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	lock := op.Set{Key: []byte("k"), Value: []byte("token"), TTL: 60_000, Lock: true}
	if res := s.Cluster.Do(t.Context(), op.Request{Op: lock}); res.Err != nil {
		t.Fatal(res.Err)
	}
	s.RunWith(t, `{"key":"k","type":"set","elements":[["m"]],"ttl":"100h"}`, "import", "-", "--merge").
		Check(t, console.ExitDone, "1 lines done, 1 records stored, 0 lines failed\n", "")
	stat := s.Cluster.Do(t.Context(), op.Request{Op: op.Stat{Key: lock.Key}})
	if hours := time.Duration(stat.TTL) * time.Millisecond; string(stat.Value) != "s" || hours.Round(time.Hour) != 100*time.Hour {
		t.Errorf("the key has the type %q, and %v to live; want a set with 100h", stat.Value, hours)
	}
}

func TestTheLinesOfALongListKeepTheirOrder(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	const lines, perLine = 20, 1000
	line := func(i int) string {
		var elements []string
		for n := range perLine {
			elements = append(elements, fmt.Sprintf(`["%d"]`, i*perLine+n))
		}
		return fmt.Sprintf(`{"key":"k","type":"list","from":%d,"more":%v,"elements":[%s]}`, i*perLine, i < lines-1, strings.Join(elements, ","))
	}
	path := writeLines(t, lines, line)
	s.Run(t, "import", path).Check(t, console.ExitDone, "20 lines done, 20 records stored, 0 lines failed\n", "")
	s.Run(t, "import", path, "--skip", "11").Check(t, console.ExitDone, "20 lines done, 9 records stored, 0 lines failed\n", "")
	res := s.Cluster.Do(t.Context(), op.Request{Op: op.Elements{Key: []byte("k"), Name: []byte("lrange"), Args: [][]byte{[]byte("0"), []byte("-1")}}})
	got, _ := res.Elements()
	for i, element := range got.List {
		if string(element) != fmt.Sprint(i) {
			t.Fatalf("element %d is %s", i, element)
		}
	}
	if len(got.List) != lines*perLine {
		t.Errorf("%d elements, want %d", len(got.List), lines*perLine)
	}
}
