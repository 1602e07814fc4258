package httpapi

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestFailedPreconditionChangesNothing(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	f.put("k", "first", 0)
	f.put("k", "second", 0)
	f.put("old", "v", time.Second)
	f.node.Advance(time.Minute) // past its end, and not swept
	current := f.send("HEAD", "/k", "").header.Get("ETag")
	for _, header := range []string{
		`If-Match: "1"`, `If-Match: W/` + current, `If-Match: "1", "17"`, "If-Match:", "If-Match: garbage", `If-Match: ` + current + `x`,
		"If-None-Match: *", "If-None-Match: " + current, `If-None-Match: "1", W/` + current,
		`If-Match: "1", ` + current + "\r\nIf-None-Match: " + current,
	} {
		for _, method := range []string{"POST", "PUT", "DELETE"} {
			r := f.send(method, "/k", `{"value":"third"}`, header).wantProblem(t, 412, "precondition")
			if r.header.Get("ETag") != current {
				t.Errorf("%s with %q: ETag %q, want the current %q", method, header, r.header.Get("ETag"), current)
			}
		}
	}
	if v, _ := f.value("k"); v != "second" {
		t.Errorf("the key holds %q; want what it held", v)
	}
	for _, key := range []string{"/gone", "/old"} {
		for _, header := range []string{"If-Match: *", `If-Match: "1"`, `If-Match: "1", "2"`, "If-Match: garbage"} {
			for _, method := range []string{"POST", "PUT", "DELETE"} {
				r := f.send(method, key, `{"value":"v"}`, header).wantProblem(t, 412, "precondition")
				if r.header.Get("ETag") != "" {
					t.Errorf("%s %s has the ETag %q", method, key, r.header.Get("ETag"))
				}
			}
		}
		if _, found := f.value(key[1:]); found {
			t.Errorf("%s is there", key)
		}
		f.send("GET", key, "").wantProblem(t, 404, "not-found")
		f.send("DELETE", key, "").wantProblem(t, 404, "not-found")
	}
	f.send("POST", "/k", `{"value":"v"}`, "If-None-Match: 5").wantProblem(t, 400, "malformed")
}

func TestPreconditionThatHolds(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	for _, header := range []string{
		"If-Match: *", "If-Match: %s", `If-Match: "4711", %s`, "If-Match: \"4711\"\r\nIf-Match: %s", `If-None-Match: "4711"`,
		"If-None-Match: \"4711\"\r\nIf-Match: %s",
	} {
		f.put("k", "v", 0)
		tag := f.send("HEAD", "/k", "").header.Get("ETag")
		header = strings.ReplaceAll(header, "%s", tag)
		if r := f.send("POST", "/k", `{"value":"w"}`, header); r.status != 200 {
			t.Errorf("%q: %+v", header, r)
		}
	}
	f.send("POST", "/new", `{"value":"w"}`, `If-None-Match: "1", "2"`)
	if v, _ := f.value("new"); v != "w" {
		t.Errorf("the new key holds %q", v)
	}
}

func TestConditionalReads(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	f.put("k", "v", 0)
	tag := f.send("GET", "/k", "").header.Get("ETag")
	for _, method := range []string{"GET", "HEAD"} {
		for _, test := range []struct {
			header string
			status int
		}{
			{"If-None-Match: " + tag, 304}, {"If-None-Match: W/" + tag, 304}, {"If-None-Match: *", 304},
			{`If-None-Match: "9", ` + tag, 304}, {`If-None-Match: "9"`, 200}, {"If-Match: " + tag, 200}, {"If-Match: *", 200},
			{`If-Match: "9"`, 412}, {"If-Match: W/" + tag, 412}, {"If-Match:", 412},
		} {
			r := f.send(method, "/k", "", test.header)
			if r.status != test.status || r.header.Get("ETag") != tag {
				t.Errorf("%s with %q: status %d, ETag %q; want %d, %q", method, test.header, r.status, r.header.Get("ETag"), test.status, tag)
			}
		}
	}
}

// TestOnlyOneCreates has many clients create the same key.
func TestOnlyOneCreates(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	var wg sync.WaitGroup
	var created atomic.Int64
	for i := range 50 {
		wg.Go(func() {
			r := f.send("POST", "/once", fmt.Sprintf(`{"value":"%d"}`, i), "If-None-Match: *")
			switch r.status {
			case 201:
				created.Add(1)
				if v, _ := f.value("once"); v != fmt.Sprint(i) {
					t.Errorf("%d created it, and it holds %s", i, v)
				}
			case 412:
			default:
				t.Errorf("%+v", r)
			}
		})
	}
	wg.Wait()
	if created.Load() != 1 {
		t.Errorf("%d created it", created.Load())
	}
}

// TestListIsJudgedInTheEntry lets another write slip in between the look at the key and
// the write under a condition that needs one.
func TestListIsJudgedInTheEntry(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	f.put("k", "v", 0)
	tag := f.send("HEAD", "/k", "").header.Get("ETag")
	slip := true
	f.node.beforeWrites(func() {
		if slip {
			slip = false
			f.put("k", "between", 0)
		}
	})
	f.send("POST", "/k", `{"value":"late"}`, `If-Match: "99999", `+tag).wantProblem(t, 412, "precondition")
	if v, _ := f.value("k"); v != "between" {
		t.Errorf("the key holds %q", v)
	}
	slip = true
	if r := f.send("POST", "/k", `{"value":"later"}`, `If-None-Match: "99999", "99998"`); r.status != 200 {
		t.Errorf("%+v; want it tried again", r)
	}
}

func TestWriteRefusesAPreconditionThatItCannotCheck(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	f.put("k", "old", 0)
	for _, header := range []string{`If-Match: "17"`, "If-None-Match: *"} {
		f.send("POST", "/-/set", `{"items":[{"key":"k","value":"new"}]}`, header).wantProblem(t, 400, "malformed")
		f.send("POST", "/-/delete", `{"keys":["k"]}`, header).wantProblem(t, 400, "malformed")
	}
	f.send("GET", "/k", "", asIs).want(t, 200, "old")
}
