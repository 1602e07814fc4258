package migrate

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// This file says how far a move has come: from the running followers, or from the journals.

// beat is how often a follower stores and reports its progress at least.
const beat = 500 * time.Millisecond

var errNoMigration = errors.New("no migration is under way in this cluster")

// Status is how far a copy has come.
type Status struct {
	Source   string `json:"source,omitempty"` // the address, in an element of Sources
	Phase    string `json:"phase"`            // copying or following
	Keys     int64  `json:"keys"`             // copied by this process
	Commands int64  `json:"commands"`         // replayed by this process
	LagBytes int64  `json:"lag_bytes"`        // of commands that wait
	LagKeys  int64  `json:"lag_keys"`         // that wait, without PSYNC
	// Doubt says why the source may lack writes of its clients.
	Doubt string `json:"doubt,omitempty"`
	// Conflict says why the sources' functions do not fit together.
	Conflict string `json:"conflict,omitempty"`
	// Sources has the status of each server, if there are several.
	Sources []Status `json:"sources,omitempty"`
}

// reporter passes a status on, once in a beat.
type reporter struct {
	Status
	to   func(Status)
	last time.Time
}

func (r *reporter) due() bool { return time.Since(r.last) >= beat }

func (r *reporter) report(phase string) {
	if r.due() || phase != r.Phase {
		r.Phase = phase
		r.last = time.Now()
		r.to(r.Status)
	}
}

// sumStatus adds up the shards. The sum has no phase while that of a shard is unknown.
func sumStatus(states []shardState, conflict error) Status {
	sum := Status{Phase: replaying}
	for _, state := range states {
		s := state.status
		if !state.copied {
			s.Phase = copying
		}
		if s.Phase == "" || len(states) == 1 {
			return s
		}
		if s.Phase == copying {
			sum.Phase = copying
		}
		if s.Doubt != "" {
			sum.Doubt = state.master.Address + ": " + s.Doubt
		}
		sum.Keys += s.Keys
		sum.Commands += s.Commands
		sum.LagBytes += s.LagBytes
		sum.LagKeys += s.LagKeys
		s.Source = state.master.Address
		sum.Sources = append(sum.Sources, s)
	}
	if conflict != nil {
		sum.Conflict = conflict.Error()
	}
	return sum
}

// summarize sets the fields of the main journal that [Finish] waits for.
func (p *progress) summarize(states []shardState, conflict error) {
	var uncopied, doubted, busy string // addresses
	p.Doubt = ""
	for _, s := range states {
		switch {
		case !s.copied:
			uncopied = s.master.Address
		case s.status.Doubt != "":
			doubted = s.master.Address
			p.Doubt = s.status.Doubt
		case s.busy:
			busy = s.master.Address
		}
	}
	p.Awaited = cmp.Or(uncopied, doubted, busy)
	p.Busy = busy != ""
	p.Phase = replaying
	if uncopied != "" {
		p.Phase = copying
	}
	p.Conflict = ""
	if conflict != nil {
		p.Conflict = conflict.Error()
	}
}

// Overview is the stored state of an unfinished move or import.
type Overview struct {
	Phase   string          `json:"phase"`             // copying, following or complete
	Running bool            `json:"running"`           // a process has stored progress just now
	Problem string          `json:"problem,omitempty"` // why the move cannot finish
	Sources []ShardOverview `json:"sources"`
}

// ShardOverview is the stored state of one server.
type ShardOverview struct {
	Source    string      `json:"source"`
	Databases map[int]int `json:"databases,omitempty"` // from the source's number to the cluster's
	Slots     string      `json:"slots,omitempty"`
	Phase     string      `json:"phase"`
	Offset    int64       `json:"offset"`
	LagBytes  int64       `json:"lag_bytes"`
	Busy      bool        `json:"busy"` // it has had writes lately
}

func (p progress) overview() ShardOverview {
	return ShardOverview{Source: p.Source, Phase: cmp.Or(p.Phase, copying), Offset: p.Offset, LagBytes: p.Lag, Busy: p.Busy}
}

// Describe reads the journals of an unfinished move. It needs no source.
func Describe(ctx context.Context, c *Cluster) (Overview, error) {
	j := c.journal(journalName)
	defer j.close()
	if err := j.loadUnfinished(ctx); err != nil {
		return Overview{}, err
	}
	o := Overview{Phase: j.Phase, Problem: cmp.Or(j.Failed, j.Conflict)}
	if o.Problem == "" && j.Phase == replaying {
		o.Problem = j.knownGap()
	}
	if j.Plan == nil {
		o.Sources = append(o.Sources, j.overview())
	}
	for i, source := range j.Plan {
		if source.Stale {
			o.Problem = source.Address + " was resharded, and must be copied again"
		}
		for k, name := range j.Plan.journalsOf(i) {
			stored, err := c.readProgress(ctx, name)
			if err != nil {
				return o, err
			}
			s := stored.overview()
			s.Source = cmp.Or(s.Source, source.Address)
			s.Databases = source.Databases
			s.Slots = source.Slots[k]
			o.Sources = append(o.Sources, s)
		}
	}
	var err error
	o.Running, err = j.advancesWithin(ctx, 6*beat)
	return o, err
}
