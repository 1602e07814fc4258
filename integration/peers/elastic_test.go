package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func TestTransferIsReadFromTheLog(t *testing.T) {
	t.Parallel()
	const log = `{"time":"2026-12-23T23:16:30Z","msg":"creating new snapshot","replica":"0.7"}
{"time":"2026-12-23T23:16:31Z","msg":"copied to local snapshot","group":0,"bytes":1000}
{"time":"2026-12-23T23:16:32Z","msg":"creating new snapshot","replica":"1.7"}
{"time":"2026-12-23T23:16:36Z","msg":"copied to local snapshot","group":1,"bytes":8388608}
{"time":"2026-12-23T23:16:40Z","msg":"creating new snapshot","replica":"1.7"}
{"time":"2026-12-23T2`
	got, err := parseTransfer([]byte(log))
	if want := time.Date(2026, 12, 23, 23, 16, 36, 0, time.UTC); err != nil || got.snapshots != 1 || got.rate != 2 || !got.ended.Equal(want) {
		t.Errorf("%+v, %v; want one of 8 MiB in 4 s until %v", got, err, want)
	}
	if _, err := parseTransfer([]byte(log[:200])); err == nil {
		t.Error("a replica without a snapshot has a rate")
	}
}

func TestPauseIsReadFromTheLog(t *testing.T) {
	t.Parallel()
	for _, log := range []string{
		"level=INFO msg=\"a group gets other replicas\"\nlevel=INFO msg=\"the group was divided\" node=n1 child=2 pause=36.5ms\nlevel=INFO",
		`{"level":"INFO","msg":"the group was divided","node":"n3","child":2,"pause":36500000}`,
	} {
		if got, err := parsePause([]byte(log)); err != nil || got != 36500*time.Microsecond {
			t.Errorf("%s: %v, %v", log, got, err)
		}
	}
	if _, err := parsePause([]byte("level=INFO msg=\"the split is given up\" pause=1s")); err == nil {
		t.Error("a group that was not divided has a pause")
	}
}

func TestClusterIsSpreadOnceNothingChanges(t *testing.T) {
	t.Parallel()
	const group = `{"id": 1, "leader": "n1", "replicas": [{"node": "n1", "role": "leader"}, {"node": "n2", "role": "follower"}]}`
	for name, c := range map[string]struct {
		status, err string
		nodes       int
	}{
		"yes":               {`"state": "healthy", "groups": [` + group + `]`, "", 2},
		"a change":          {`"state": "healthy", "changes": [{"group": 1}], "groups": [` + group + `]`, `in progress: {"group": 1}`, 2},
		"a node is missing": {`"state": "healthy", "groups": [` + group + `]`, "map[n1:1 n2:1]", 3},
		"a problem":         {`"state": "degraded", "summary": "n2 is slow", "groups": [` + group + `]`, "n2 is slow", 2},
		"the wrong leader":  {`"state": "healthy", "groups": [` + strings.Replace(group, `"leader": "n1"`, `"leader": "n2"`, 1) + `]`, "led by", 2},
	} {
		var s status
		if err := json.Unmarshal([]byte("{"+c.status+"}"), &s); err != nil {
			t.Fatal(err)
		}
		err := s.spread(c.nodes)
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: %v, want %q", name, err, c.err)
		}
	}
}
