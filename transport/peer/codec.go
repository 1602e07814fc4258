package peer

//lint:file-ignore SA1019 raft still fills the fields that it calls deprecated, so they cross too

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/fields"
	"github.com/ringraft/ringraft/internal/sys/gather"
)

// Raft's messages are encoded field by field in the order of their declaration:
// integers as varints, byte strings with their length in front. Every field of
// raft v1.7.3 crosses; empty and nil byte strings are one.

// minLogSize is the least that an encoded log entry takes, in bytes: it bounds how
// many entries a message can claim to hold.
const minLogSize = 6

// appendRequest appends a raft request, one of those that decodeRequest returns.
func appendRequest(b []byte, request any) []byte {
	switch m := request.(type) {
	case *raft.AppendEntriesRequest:
		b = slices.Grow(appendEntriesHead(b, m), copiedBytes(m.Entries))
		for _, l := range m.Entries {
			b = append(appendLogHead(b, l), l.Data...)
			b = fields.AppendBytes(b, l.Extensions)
		}
		return b
	case *raft.RequestVoteRequest:
		b = appendHeader(b, m.RPCHeader)
		b = binary.AppendUvarint(b, m.Term)
		b = fields.AppendBytes(b, m.Candidate)
		b = binary.AppendUvarint(b, m.LastLogIndex)
		b = binary.AppendUvarint(b, m.LastLogTerm)
		return appendBool(b, m.LeadershipTransfer)
	case *raft.RequestPreVoteRequest:
		b = appendHeader(b, m.RPCHeader)
		b = binary.AppendUvarint(b, m.Term)
		b = binary.AppendUvarint(b, m.LastLogIndex)
		return binary.AppendUvarint(b, m.LastLogTerm)
	case *raft.TimeoutNowRequest:
		return appendHeader(b, m.RPCHeader)
	case *raft.InstallSnapshotRequest:
		b = appendHeader(b, m.RPCHeader)
		b = binary.AppendVarint(b, int64(m.SnapshotVersion))
		b = binary.AppendUvarint(b, m.Term)
		b = fields.AppendBytes(b, m.Leader)
		b = binary.AppendUvarint(b, m.LastLogIndex)
		b = binary.AppendUvarint(b, m.LastLogTerm)
		b = fields.AppendBytes(b, m.Peers)
		b = fields.AppendBytes(b, m.Configuration)
		b = binary.AppendUvarint(b, m.ConfigurationIndex)
		return binary.AppendVarint(b, m.Size)
	}
	panic(fmt.Sprintf("peer: no encoding for %T", request))
}

// decodeRequest returns the raft request of a frame, which it aliases.
func decodeRequest(k kind, b []byte) (any, error) {
	r := read(b)
	var request any
	switch k {
	case kindAppend:
		request = &raft.AppendEntriesRequest{
			RPCHeader: r.header(), Term: r.Uint(), Leader: r.Bytes(),
			PrevLogEntry: r.Uint(), PrevLogTerm: r.Uint(), LeaderCommitIndex: r.Uint(), Entries: r.logs(),
		}
	case kindVote:
		request = &raft.RequestVoteRequest{
			RPCHeader: r.header(), Term: r.Uint(), Candidate: r.Bytes(),
			LastLogIndex: r.Uint(), LastLogTerm: r.Uint(), LeadershipTransfer: r.bool(),
		}
	case kindPreVote:
		request = &raft.RequestPreVoteRequest{
			RPCHeader: r.header(), Term: r.Uint(), LastLogIndex: r.Uint(), LastLogTerm: r.Uint(),
		}
	case kindTimeoutNow:
		request = &raft.TimeoutNowRequest{RPCHeader: r.header()}
	case kindInstall:
		request = &raft.InstallSnapshotRequest{
			RPCHeader: r.header(), SnapshotVersion: raft.SnapshotVersion(r.Int()), Term: r.Uint(), Leader: r.Bytes(),
			LastLogIndex: r.Uint(), LastLogTerm: r.Uint(), Peers: r.Bytes(),
			Configuration: r.Bytes(), ConfigurationIndex: r.Uint(), Size: r.Int(),
		}
	default:
		return nil, fmt.Errorf("frame of unknown kind %d", k)
	}
	return request, r.Done()
}

// appendResponse appends the answer to a raft request.
func appendResponse(b []byte, response any) []byte {
	switch m := response.(type) {
	case *raft.AppendEntriesResponse:
		b = appendHeader(b, m.RPCHeader)
		b = binary.AppendUvarint(b, m.Term)
		b = binary.AppendUvarint(b, m.LastLog)
		return appendBool(appendBool(b, m.Success), m.NoRetryBackoff)
	case *raft.RequestVoteResponse:
		b = appendHeader(b, m.RPCHeader)
		b = binary.AppendUvarint(b, m.Term)
		return appendBool(fields.AppendBytes(b, m.Peers), m.Granted)
	case *raft.RequestPreVoteResponse:
		b = appendHeader(b, m.RPCHeader)
		return appendBool(binary.AppendUvarint(b, m.Term), m.Granted)
	case *raft.TimeoutNowResponse:
		return appendHeader(b, m.RPCHeader)
	case *raft.InstallSnapshotResponse:
		b = appendHeader(b, m.RPCHeader)
		return appendBool(binary.AppendUvarint(b, m.Term), m.Success)
	}
	panic(fmt.Sprintf("peer: no encoding for %T", response))
}

// decodeResponse fills response, a pointer to the type that the request calls for.
func decodeResponse(b []byte, response any) error {
	r := read(b)
	switch m := response.(type) {
	case *raft.AppendEntriesResponse:
		*m = raft.AppendEntriesResponse{
			RPCHeader: r.header(), Term: r.Uint(), LastLog: r.Uint(), Success: r.bool(), NoRetryBackoff: r.bool(),
		}
	case *raft.RequestVoteResponse:
		*m = raft.RequestVoteResponse{RPCHeader: r.header(), Term: r.Uint(), Peers: r.Bytes(), Granted: r.bool()}
	case *raft.RequestPreVoteResponse:
		*m = raft.RequestPreVoteResponse{RPCHeader: r.header(), Term: r.Uint(), Granted: r.bool()}
	case *raft.TimeoutNowResponse:
		*m = raft.TimeoutNowResponse{RPCHeader: r.header()}
	case *raft.InstallSnapshotResponse:
		*m = raft.InstallSnapshotResponse{RPCHeader: r.header(), Term: r.Uint(), Success: r.bool()}
	default:
		panic(fmt.Sprintf("peer: no decoding for %T", response))
	}
	return r.Done()
}

func appendHeader(b []byte, h raft.RPCHeader) []byte {
	b = binary.AppendVarint(b, int64(h.ProtocolVersion))
	return fields.AppendBytes(fields.AppendBytes(b, h.ID), h.Addr)
}

// gatherEntries is appendRequest that refers to the data of long entries.
func gatherEntries(b *gather.Buffer, m *raft.AppendEntriesRequest) {
	b.B = slices.Grow(appendEntriesHead(b.B, m), copiedBytes(m.Entries))
	for _, l := range m.Entries {
		b.B = appendLogHead(b.B, l)
		b.AppendEntry(l.Data)
		b.B = fields.AppendBytes(b.B, l.Extensions)
	}
}

// copiedBytes returns about how much room entries take in a message, without long data. A buffer that grew with each entry would
// allocate five times as much.
func copiedBytes(entries []*raft.Log) (size int) {
	const headBytes = 32
	for _, l := range entries {
		size += headBytes + len(l.Extensions)
		if !hasLongData(l) {
			size += len(l.Data)
		}
	}
	return size
}

func hasLongData(l *raft.Log) bool { return len(l.Data) >= gather.LongEntry }

// appendEntriesHead appends all that stands before the entries.
func appendEntriesHead(b []byte, m *raft.AppendEntriesRequest) []byte {
	b = appendHeader(b, m.RPCHeader)
	b = binary.AppendUvarint(b, m.Term)
	b = fields.AppendBytes(b, m.Leader)
	b = binary.AppendUvarint(b, m.PrevLogEntry)
	b = binary.AppendUvarint(b, m.PrevLogTerm)
	b = binary.AppendUvarint(b, m.LeaderCommitIndex)
	return binary.AppendUvarint(b, uint64(len(m.Entries)))
}

// appendLogHead appends all that stands before an entry's data.
func appendLogHead(b []byte, l *raft.Log) []byte {
	b = append(b, byte(l.Type))
	b = binary.AppendUvarint(b, l.Index)
	b = binary.AppendUvarint(b, l.Term)
	b = fields.AppendTime(b, l.AppendedAt)
	return binary.AppendUvarint(b, uint64(len(l.Data)))
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// reader also reads what Raft's messages have in common.
type reader struct{ fields.Reader }

func read(b []byte) *reader { return &reader{fields.Reader{B: b}} }

func (r *reader) bool() bool {
	v := r.Byte()
	if v > 1 {
		r.Fail()
	}
	return v == 1
}

func (r *reader) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersion(r.Int()), ID: r.Bytes(), Addr: r.Bytes()}
}

func (r *reader) logs() []*raft.Log {
	n := r.Uint()
	if n > uint64(len(r.B)/minLogSize) {
		r.Fail()
		return nil
	}
	if n == 0 {
		return nil
	}
	logs, pointers := make([]raft.Log, n), make([]*raft.Log, n)
	for i := range logs {
		l := &logs[i]
		l.Type, l.Index, l.Term, l.AppendedAt = raft.LogType(r.Byte()), r.Uint(), r.Uint(), r.Time()
		l.Data, l.Extensions = r.Bytes(), r.Bytes()
		pointers[i] = l
	}
	return pointers
}
