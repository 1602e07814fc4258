package clusterop

import "github.com/ringraft/ringraft/internal/op"

// Restore begins a restore if ID is 0. Number is the new id then. Otherwise it ends that restore: with Done, all groups get
// the records of the backup. With Blank, the result is Unmet if the cluster has records of clients, and the restore is given up.
type Restore struct {
	ID          uint64
	Done, Blank bool
}

func (Restore) Code() op.Code             { return op.CodeRestore }
func (Restore) Check(op.Limits) *op.Error { return nil }
func (o Restore) AppendTo(b []byte) []byte {
	return op.AppendBool(op.AppendBool(op.AppendUint(b, o.ID), o.Done), o.Blank)
}
func decodeRestore(r *op.Decoder) op.Op {
	return Restore{ID: r.Uint("id"), Done: r.Bool("done"), Blank: r.Bool("blank")}
}

// RestorePrivate adds the users, revoked certificates and pinned keys of a backup that the cluster lacks, all at once. Result: Detail has
// those that were added, without secrets.
type RestorePrivate struct {
	Private []byte // an encoded placement.Private
}

func (RestorePrivate) Code() op.Code              { return op.CodeRestorePrivate }
func (o RestorePrivate) AppendTo(b []byte) []byte { return op.AppendBytes(b, o.Private) }
func decodeRestorePrivate(r *op.Decoder) op.Op    { return RestorePrivate{Private: r.Bytes("private")} }

// String keeps the hashes of secrets out of logs.
func (RestorePrivate) String() string { return "the users of a backup" }

func (o RestorePrivate) Check(op.Limits) *op.Error {
	if len(o.Private) > MaxConfig {
		return op.Invalid("private", "has %d bytes; the limit is %d", len(o.Private), MaxConfig)
	}
	return nil
}
