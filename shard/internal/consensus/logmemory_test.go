package consensus

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestLogsOfANodeShareTheirMemory(t *testing.T) {
	const limit, step = 15_000, 1000 // entries
	for name, config := range map[string]Config{
		"large states":              {StateBytes: func() int64 { return 1 << 40 }},
		"an archive that is behind": {Retention: func() int64 { return 1 << 30 }},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				host := newLoneHost(t, newMemory(t), 0)
				host.cfg.LogMemory = limit * indexEntryBytes
				busy := openLeader(t, host, 1, new(tally), config)
				defer busy.Close()
				quiet := openLeader(t, host, 2, new(tally), config)
				defer quiet.Close()
				appendSmall(t, quiet, 5*step)
				var most int64
				for range 20 {
					appendSmall(t, busy, step)
					most = max(most, busy.logs.length()+quiet.logs.length())
					maintainLater(quiet)
					maintainLater(busy)
				}
				if most < limit || most > limit+step {
					t.Errorf("the logs grew to %d entries, want %d to %d", most, limit, limit+step)
				}
				if index := snapshotIndex(t, quiet); index != 0 {
					t.Errorf("the short log took a snapshot at %d", index)
				}
			})
		})
	}
}
