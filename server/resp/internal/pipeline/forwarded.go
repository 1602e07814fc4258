package pipeline

import (
	"errors"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/messagelog"
	"github.com/ringraft/ringraft/internal/sys/fields"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file has the messages between the sender of a job (forward.go) and its host (host.go).

// JobMark is the first byte of a forwarded job.
const JobMark = 'j'

// maxForwardedBytes bounds the arguments of a forwarded job, and its results.
const maxForwardedBytes = 1 << 20

var errMalformedJob = errors.New("a forwarded job or its results are malformed")

type forwardedJob struct {
	Receipt exec.Receipt    `codec:"receipt"`
	Group   uint64          `codec:"group"`
	Epoch   uint64          `codec:"epoch"` // of the sender's map, which has the user's rights
	Units   []forwardedUnit `codec:"units"`

	User    string   `codec:"user,omitempty"`
	Proto   int      `codec:"proto"`
	Level   op.Level `codec:"level"`
	NoTouch bool     `codec:"no_touch,omitempty"`
	Tracked bool     `codec:"tracked,omitempty"` // the sender needs the written keys
	// Backlogged says that earlier messages of the sender wait for a slow node. Those of the job would overtake them.
	Backlogged bool                 `codec:"backlogged,omitempty"`
	Publisher  messagelog.Publisher `codec:"publisher"`
}

type forwardedUnit struct {
	Commands []forwardedCommand `codec:"commands"`
	ReadOnly bool               `codec:"read_only,omitempty"`
	Multi    bool               `codec:"multi,omitempty"`
	Watches  []session.Watch    `codec:"watches,omitempty"`
}

type forwardedCommand struct {
	Name string     `codec:"name"`
	Args [][]byte   `codec:"args"`
	DB   command.DB `codec:"db,omitempty"`

	Cluster *command.ClusterRules `codec:"cluster,omitempty"`
}

// jobAnswer has the results of the first units. The other units have had no effect, unless the outcome is unknown.
type jobAnswer struct {
	Results []byte            `codec:"results,omitempty"` // as in a receipt
	Unknown bool              `codec:"unknown,omitempty"`
	Seen    map[uint64]uint64 `codec:"seen,omitempty"` // log indexes, by group
	Stages  clusterop.Stages  `codec:"stages"`
}

type unitResult struct {
	Reply    []byte             `codec:"reply"`
	Hits     int32              `codec:"hits,omitempty"`
	Misses   int32              `codec:"misses,omitempty"`
	Failures map[int]wire.Error `codec:"failures,omitempty"` // see session.Transaction
	Unserved [][]byte           `codec:"unserved,omitempty"` // see unitRun
	Written  [][]byte           `codec:"written,omitempty"`
	Channels []exec.Channel     `codec:"channels,omitempty"`
}

func forwardedUnitOf(u *unit) forwardedUnit {
	f := forwardedUnit{ReadOnly: u.kind == read, Multi: u.transaction != nil}
	if f.Multi {
		f.Watches = u.transaction.ExportWatches()
	}
	for q := range u.commands {
		f.Commands = append(f.Commands, forwardedCommand{q.Name, q.Args, q.DB, q.Cluster})
	}
	return f
}

// unitOf returns false if this node does not know a command.
func (f *Front) unitOf(forwarded forwardedUnit) (u *unit, ok bool) {
	m := f.Cluster.Map()
	u = &unit{kind: write}
	if forwarded.ReadOnly {
		u.kind = read
	}
	requests := make([]command.Request, len(forwarded.Commands))
	for i, c := range forwarded.Commands {
		spec := f.Catalog.Original([]byte(c.Name))
		if spec == nil || !command.Fits(spec.Arity, len(c.Args)+1) {
			return nil, false
		}
		requests[i] = command.Request{Spec: spec, Args: c.Args, DB: c.DB, MaxValue: m.Settings.MaxValueBytes, Databases: m.Settings.NumDatabases()}
		requests[i].Cluster = c.Cluster
		u.flags |= spec.Flags
	}
	switch {
	case forwarded.Multi:
		u.transaction = session.ImportTransaction(requests, forwarded.Watches)
	case len(requests) == 1:
		u.Request = requests[0]
	default:
		return nil, false
	}
	return u, true
}

func (r *unitResult) appendTo(results []byte) []byte {
	return fields.AppendBytes(results, op.EncodeDetail(r))
}

func decodeResults(encoded []byte, units int) (results []unitResult, err error) {
	r := fields.Reader{B: encoded}
	for len(r.B) > 0 {
		next := r.Bytes()
		if r.Err() != nil || len(results) == units {
			return nil, errMalformedJob
		}
		var result unitResult
		if err := op.DecodeDetail(next, &result); err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}
