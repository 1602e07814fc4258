package tracking

import (
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// Step collects what some commands of a client show and write, until their replies are queued. A nil Step collects nothing.
type Step struct {
	table  *Table
	client *Client // as it was at the beginning: a transaction can turn tracking off

	mu       sync.Mutex      // results arrive on several goroutines
	reads    map[string]Read // the keys that the client may keep
	mayWrite [][]byte
	written  []Read // see Table.Wrote
	flushed  []database.Set
}

// Begin returns a step of commands that may write some keys. It must be finished.
func (x *Table) Begin(client *Client, mayWrite [][]byte) *Step {
	if len(mayWrite) > MaxOwnWrites {
		mayWrite = nil
	}
	if len(mayWrite) > 0 {
		x.Writing(client, mayWrite)
	}
	return &Step{table: x, client: client, reads: map[string]Read{}, mayWrite: mayWrite}
}

// WillRead adds keys that the client may keep. Unless a result shows them, they are invalidated at once.
func (s *Step) WillRead(keys ...[]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		if _, known := s.reads[string(key)]; !known {
			s.reads[string(key)] = Read{}
		}
	}
}

// Note takes the result of an operation.
func (s *Step) Note(o op.Op, res *op.Result) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	txn, isTxn := o.(txnop.Txn)
	if !isTxn {
		s.noteLocked(o, res.Index, res)
		return
	}
	for i, part := range txn.Then {
		if i < len(res.Results) {
			s.noteLocked(part, res.Index, &res.Results[i])
		} else if !op.Has(part, op.ReadOnly) {
			s.noteWriteLocked(part, &op.Result{Err: res.Err})
		}
	}
}

// NoteRead is Note for a read of one key outside the log. Its result tells whether fields of a hash expire.
func (s *Step) NoteRead(o op.Op, res *op.Result) {
	if s == nil {
		return
	}
	read := readOf(o.(op.Keyful), res.Index, res)
	read.Hash = false
	s.mu.Lock()
	defer s.mu.Unlock()
	s.showLocked(read)
}

// NoteWritten takes keys that may have changed, to unknown versions.
func (s *Step) NoteWritten(keys [][]byte) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		if op.KindOf(key) == op.ValueKind && len(s.written) <= MaxOwnWrites {
			s.written = append(s.written, Read{Key: key})
		}
	}
}

func (s *Step) noteLocked(o op.Op, index uint64, res *op.Result) {
	keyed, hasKeys := o.(op.Keyful)
	switch {
	case o.Code() == op.CodeFlush:
		flush := o.(op.Flush)
		s.flushed = append(s.flushed, database.Set{Low: flush.Databases, High: flush.HighDatabase})
	case !op.Has(o, op.ReadOnly):
		s.noteWriteLocked(o, res)
	case o.Code() == op.CodeMGet, o.Code() == op.CodeMStat:
		for i := range res.Items {
			s.showLocked(Read{Key: res.Items[i].Key, State: State{Index: index, Version: res.Items[i].Version}})
		}
	case hasKeys && keyed.NumSlots() == 1:
		s.showLocked(readOf(keyed, index, res))
	}
}

// inspectsHead reports whether the result of o has the beginning of a root.
func inspectsHead(o op.Keyful) bool {
	part, isPart := o.(op.InspectPart)
	return o.Code() == op.CodeInspect || o.Code() == op.CodeInspectHead || isPart && part.From == 0
}

// readOf returns what a read of one key has shown.
func readOf(o op.Keyful, index uint64, res *op.Result) Read {
	read := Read{Key: o.KeyAt(op.XXHash, 0), State: State{Index: index, Version: res.Version}}
	if e, ok := o.(op.Elements); ok && collection.Find(e.Name).Type == collection.Hash {
		read.Hash = true
		if res.TTL > 0 { // a field expires then, and no event says so
			read.Index = 0
		}
	}
	if inspectsHead(o) && res.Number == op.InspectedTree {
		read.Hash = collection.Type(res.Value[0]) == collection.Hash
	}
	return read
}

// showLocked keeps the first read of a key. Later ones may be newer than a part of the replies.
func (s *Step) showLocked(read Read) {
	if first, wanted := s.reads[string(read.Key)]; wanted && first.Key == nil {
		s.reads[string(read.Key)] = read
	}
}

func (s *Step) noteWriteLocked(o op.Op, res *op.Result) {
	for i, key := range op.XXHash.Keys(o) {
		version := res.Version
		if i < len(res.Items) {
			version = res.Items[i].Version
		}
		mayHaveChanged := res.Err == nil && !res.Unmet && version != 0 || res.Err.Is(op.ErrUnknownOutcome)
		if mayHaveChanged && op.KindOf(key) == op.ValueKind && len(s.written) <= MaxOwnWrites {
			s.written = append(s.written, Read{Key: key, State: State{Version: version}})
		}
	}
}

// CheckHashes finds out whether fields of the hashes that were read expire. Transactions do not tell. All results must have arrived.
func (s *Step) CheckHashes(read func(op.Op) op.Result) {
	for key, hash := range s.reads {
		if !hash.Hash || hash.Index == 0 {
			continue
		}
		res := read(op.Elements{Key: []byte(key), Name: []byte("hlen")})
		if res.Err != nil || res.TTL > 0 || res.Version != hash.Version {
			hash.Index = 0
			s.reads[key] = hash
		}
	}
}

// Finish is called when the replies are queued. It sends the invalidations that must follow them.
func (s *Step) Finish() {
	reads := make([]Read, 0, len(s.reads))
	for key, read := range s.reads {
		read.Key = []byte(key)
		reads = append(reads, read)
	}
	s.table.Answered(s.client, reads)
	if len(s.mayWrite)+len(s.written) > 0 {
		s.table.Wrote(s.client, s.mayWrite, s.written)
	}
	for _, databases := range slices.Compact(s.flushed) { // each group has its own operation
		s.table.flushed(databases)
	}
}
