package clusterop

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
)

// This file has the cluster operations: status, members, backups, upgrades, hot keys, users and certificates. Those for restores and
// rules are beside the group operations that carry them out.
//
//   - A node answers them. They have neither Apply nor Read.
//   - Their answers are documents that go-msgpack encodes as maps by field name, so that they can grow. Codec tags never change.
//
// See docs/decisions/0046-members.md and docs/decisions/0035-feature-levels.md.

// Hello greets a node. Detail: a Greeting. It is refused if Cluster is not empty, and not the
// node's cluster. The Epoch of its Request is the newest feature level that the client knows, or 0. A cluster with [op.RedisHash] refuses
// clients below feature level 53, which would compute wrong slots.
type Hello struct{ Cluster string }

// Greeting is the answer to Hello.
type Greeting struct {
	Cluster string `codec:"cluster"`
	Node    string `codec:"node"`
	Epoch   uint64 `codec:"epoch"`
	Relays  bool   `codec:"relays"` // the node understands op.Request.Relay
}

func (Hello) Code() op.Code              { return op.CodeHello }
func (Hello) Check(op.Limits) *op.Error  { return nil }
func (o Hello) AppendTo(b []byte) []byte { return op.AppendString(b, o.Cluster) }
func decodeHello(r *op.Decoder) op.Op    { return Hello{Cluster: string(r.Bytes("cluster"))} }

// ClusterMap asks for the cluster map. Detail: an encoded placement.Map, or empty if the node has
// none newer than Epoch.
type ClusterMap struct{ Epoch uint64 }

func (ClusterMap) Code() op.Code              { return op.CodeMap }
func (ClusterMap) Check(op.Limits) *op.Error  { return nil }
func (o ClusterMap) AppendTo(b []byte) []byte { return op.AppendUint(b, o.Epoch) }
func decodeClusterMap(r *op.Decoder) op.Op    { return ClusterMap{Epoch: r.Uint("epoch")} }

// Transfer hands the leadership of Group to node To, or, if that is empty, to its
// best follower, and makes the new leader the preferred one. Detail: the new
// leader's id as a string.
type Transfer struct {
	Group uint64
	To    string
}

func (Transfer) Code() op.Code              { return op.CodeTransfer }
func (Transfer) Check(op.Limits) *op.Error  { return nil }
func (o Transfer) AppendTo(b []byte) []byte { return op.AppendString(op.AppendUint(b, o.Group), o.To) }
func decodeTransfer(r *op.Decoder) op.Op {
	return Transfer{Group: r.Uint("group"), To: string(r.Bytes("to"))}
}

// SetConfig changes the setting Name to Value. Version is the map's new epoch.
type SetConfig struct{ Name, Value string }

func (SetConfig) Code() op.Code             { return op.CodeSetConfig }
func (SetConfig) Check(op.Limits) *op.Error { return nil }
func (o SetConfig) AppendTo(b []byte) []byte {
	return op.AppendString(op.AppendString(b, o.Name), o.Value)
}
func decodeSetConfig(r *op.Decoder) op.Op {
	return SetConfig{Name: string(r.Bytes("name")), Value: string(r.Bytes("value"))}
}

// SetNode says what a node is to the cluster: member, leaving, lost or removed. Version is the map's new epoch.
type SetNode struct{ Node, State string }

func (SetNode) Code() op.Code { return op.CodeSetNode }
func (o SetNode) Check(op.Limits) *op.Error {
	if !slices.Contains([]string{"member", "leaving", "lost", "removed"}, o.State) {
		return op.Invalid("state", "is %.40q; it must be member, leaving, lost or removed", o.State)
	}
	return nil
}
func (o SetNode) AppendTo(b []byte) []byte {
	return op.AppendString(op.AppendString(b, o.Node), o.State)
}
func decodeSetNode(r *op.Decoder) op.Op {
	return SetNode{Node: string(r.Bytes("node")), State: string(r.Bytes("state"))}
}

// SetGroups says how many groups the cluster should have. Groups are divided until there are as many. Version is the map's
// new epoch.
type SetGroups struct{ Number int }

func (SetGroups) Code() op.Code               { return op.CodeSetGroups }
func (o SetGroups) Check(op.Limits) *op.Error { return op.CheckAtLeast("groups", int64(o.Number), 1) }
func (o SetGroups) AppendTo(b []byte) []byte  { return op.AppendInt(b, int64(o.Number)) }
func decodeSetGroups(r *op.Decoder) op.Op     { return SetGroups{Number: int(r.Int("number"))} }

// Recover lets a group that has lost its majority go on from its replica on Node. What only the other replicas had is lost.
// Version is the map's new epoch.
type Recover struct {
	Group uint64 `codec:"group"`
	Node  string `codec:"node"`
}

func (Recover) Code() op.Code              { return op.CodeRecover }
func (Recover) Check(op.Limits) *op.Error  { return nil }
func (o Recover) AppendTo(b []byte) []byte { return op.AppendString(op.AppendUint(b, o.Group), o.Node) }
func decodeRecoverGroup(r *op.Decoder) op.Op {
	return Recover{Group: r.Uint("group"), Node: string(r.Bytes("node"))}
}

// SetReaders changes how many readers each group should have in a zone. Version is the map's new epoch.
type SetReaders struct {
	Zone  string
	Count int64
}

func (SetReaders) Code() op.Code             { return op.CodeSetReaders }
func (SetReaders) Check(op.Limits) *op.Error { return nil }
func (o SetReaders) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendString(b, o.Zone), o.Count)
}
func decodeSetReaders(r *op.Decoder) op.Op {
	return SetReaders{Zone: string(r.Bytes("zone")), Count: r.Int("count")}
}

// Save copies the state of all groups at one instant. Transactions over several groups are in it completely or not at all.
// Detail: a Saved.
type Save struct{}

// Saved says where the copies of a backup are. The nodes keep them for an hour.
type Saved struct {
	Cluster string       `codec:"cluster" json:"cluster"`
	Time    int64        `codec:"time" json:"time"` // wall time in ms since the Unix epoch
	Groups  []SavedGroup `codec:"groups" json:"groups"`
	// Config is an encoded placement.Configuration. Release 1.1.0 leaves it out, and so does a cluster in which it exceeds MaxConfig.
	Config []byte `codec:"config,omitempty" json:"config,omitempty"`
	// WallOffset is the wall time less the cluster time, which the records have, in ms.
	WallOffset int64 `codec:"wall_offset,omitempty" json:"wall_offset,omitempty"`
}

// MaxConfig is how many bytes the configuration in a backup can have.
const MaxConfig = 8 << 20

// SavedGroup is the copy of a group.
type SavedGroup struct {
	Group uint64 `codec:"group" json:"group"`
	Node  string `codec:"node" json:"node"`
	Name  string `codec:"name" json:"name"`
}

func (Save) Code() op.Code             { return op.CodeSave }
func (Save) Check(op.Limits) *op.Error { return nil }
func (Save) AppendTo(b []byte) []byte  { return b }
func decodeSave(r *op.Decoder) op.Op   { return Save{} }

// ReadSaved reads a part of a copy. Value: the bytes from Offset on. Found reports whether the copy ends there. There may
// be no bytes yet.
type ReadSaved struct {
	Node, Name string
	Offset     int64
}

func (ReadSaved) Code() op.Code { return op.CodeReadSaved }
func (o ReadSaved) Check(op.Limits) *op.Error {
	if o.Offset < 0 {
		return op.Invalid("offset", "is %d", o.Offset)
	}
	return nil
}
func (o ReadSaved) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendString(op.AppendString(b, o.Node), o.Name), o.Offset)
}
func decodeReadSaved(r *op.Decoder) op.Op {
	return ReadSaved{Node: string(r.Bytes("node")), Name: string(r.Bytes("name")), Offset: r.Int("offset")}
}

// History asks what has happened to the cluster. Nodes keep the last 1,000 events. Detail: a []placement.Event, those with a
// number above After.
type History struct{ After uint64 }

func (History) Code() op.Code              { return op.CodeHistory }
func (History) Check(op.Limits) *op.Error  { return nil }
func (o History) AppendTo(b []byte) []byte { return op.AppendUint(b, o.After) }
func decodeHistory(r *op.Decoder) op.Op    { return History{After: r.Uint("after")} }

// Upgrade raises the cluster's feature level to the newest that all nodes know. It is refused if a
// node does not answer, or if that is no higher level. Result: Number is the new level.
type Upgrade struct{}

func (Upgrade) Code() op.Code             { return op.CodeUpgrade }
func (Upgrade) Check(op.Limits) *op.Error { return nil }
func (Upgrade) AppendTo(b []byte) []byte  { return b }
func decodeUpgrade(r *op.Decoder) op.Op   { return Upgrade{} }

// HotKeys asks which keys clients read and write most now. Detail: a []NodeHotKeys, without the nodes that do not answer.
type HotKeys struct{}

// NodeHotKeys are the hot keys of the clients of one node. Rates are per second, and estimated from samples of the last second.
type NodeHotKeys struct {
	Node   string   `codec:"node"`
	Reads  float64  `codec:"reads"` // of all keys
	Writes float64  `codec:"writes"`
	Keys   []HotKey `codec:"keys"` // the hottest first

	Slow []SlowKeys `codec:"slow,omitempty"`
}

// SlowKeys are the first keys of a [SlowRequest].
type SlowKeys struct {
	ID   int64    `codec:"id"`
	Keys [][]byte `codec:"keys"`
	More int      `codec:"more"` // keys that are left out
}

// HotKey is a key that gets a hundredth of a node's reads or writes, or more, or that is pinned.
type HotKey struct {
	Key    []byte  `codec:"key"`
	Reads  float64 `codec:"reads"`
	Writes float64 `codec:"writes"`
	Pinned bool    `codec:"pinned,omitempty"`
}

func (HotKeys) Code() op.Code             { return op.CodeHotKeys }
func (HotKeys) Check(op.Limits) *op.Error { return nil }
func (HotKeys) AppendTo(b []byte) []byte  { return b }
func decodeHotKeys(r *op.Decoder) op.Op   { return HotKeys{} }

// Pin makes clients always spread their reads of Key over all nodes, or ends that. Version is the map's new epoch.
type Pin struct {
	Key []byte
	End bool
}

func (Pin) Code() op.Code                 { return op.CodePin }
func (o Pin) Check(l op.Limits) *op.Error { return l.CheckKey(o.Key) }
func (o Pin) AppendTo(b []byte) []byte    { return op.AppendBool(op.AppendBytes(b, o.Key), o.End) }
func decodePin(r *op.Decoder) op.Op       { return Pin{Key: r.Bytes("key"), End: r.Bool("end")} }

// spreadDetail is the Detail of a Get whose key gets so many that clients should ask all nodes for it. No document looks like that, nor do [Stages].
var spreadDetail = []byte{stagesMark}

// MarkSpread adds to the answer to a Get that clients should spread their reads of its key over all nodes, for some seconds.
func MarkSpread(res *op.Result) {
	if res.Err == nil && len(res.Detail) == 0 {
		res.Detail = spreadDetail
	}
}

// TakeSpread removes what MarkSpread has added, and reports whether it was there.
func TakeSpread(res *op.Result) bool {
	if len(res.Detail) != 1 || res.Detail[0] != stagesMark {
		return false
	}
	res.Detail = nil
	return true
}

// SetUser adds a user to the cluster, or changes the one with this name. The secrets are added to those that the user has, of which
// the newest stay. With Revoke, all older ones end. With Remove, the user goes. Version is the map's new epoch.
type SetUser struct {
	Account        access.Account
	Revoke, Remove bool
	// Drop has the hashes of single secrets that end first.
	Drop [][]byte
}

// ChangeUser is SetUser, unless somebody else has changed the user. Then the result is Unmet, and nothing changes. Secrets are not compared.
type ChangeUser struct {
	SetUser
	Before access.Account // as [ListUsers] has it. Without a name, there must be no such user
}

// ListUsers asks for all users. Detail: a []access.Account, without secrets.
type ListUsers struct{}

// Login says who uses a connection from now on. Only the server of that connection can answer it.
type Login struct{ Name, Secret string }

// maxAccount is more than the bytes of the largest account in MessagePack.
const maxAccount = 128 << 10

// String leaves the secrets out, for logs.
func (o SetUser) String() string { return o.Account.Name }

func (SetUser) Code() op.Code { return op.CodeSetUser }
func (o SetUser) Check(op.Limits) *op.Error {
	if err := o.Account.Check(); err != nil {
		return op.Invalid("user", "%v", err)
	}
	return nil
}

// userDocument is an account in a request.
type userDocument struct {
	access.Account
	Verifiers [][]byte `codec:"verifiers,omitempty"` // one for each secret. An encoded account never has them, so they reach no disk
	Drop      [][]byte `codec:"drop,omitempty"`
}

func (o SetUser) AppendTo(b []byte) []byte {
	doc := userDocument{Account: o.Account, Drop: o.Drop}
	if slices.ContainsFunc(o.Account.Secrets, func(s access.Secret) bool { return len(s.Verifier) > 0 }) {
		for _, s := range o.Account.Secrets {
			doc.Verifiers = append(doc.Verifiers, s.Verifier)
		}
	}
	return op.AppendBool(op.AppendBool(op.AppendBytes(b, op.EncodeDetail(doc)), o.Revoke), o.Remove)
}
func decodeSetUser(r *op.Decoder) op.Op {
	doc := decodeUser(r, "user")
	for i := range min(len(doc.Secrets), len(doc.Verifiers)) {
		doc.Secrets[i].Verifier = append([]byte(nil), doc.Verifiers[i]...)
	}
	return SetUser{Account: doc.Account, Drop: append([][]byte(nil), doc.Drop...), Revoke: r.Bool("revoke"), Remove: r.Bool("remove")}
}

func decodeUser(r *op.Decoder, field string) (a userDocument) {
	if b := r.Bytes(field); len(b) > maxAccount { // its elements take more memory than their bytes
		r.Fail("%s: has %d bytes; the limit is %d", field, len(b), maxAccount)
	} else if err := op.DecodeDetail(b, &a); err != nil {
		r.Fail("%s: %v", field, err)
	}
	return a
}

func (ChangeUser) Code() op.Code { return op.CodeChangeUser }
func (o ChangeUser) AppendTo(b []byte) []byte {
	return op.AppendBytes(o.SetUser.AppendTo(b), op.EncodeDetail(o.Before))
}
func decodeChangeUser(r *op.Decoder) op.Op {
	return ChangeUser{decodeSetUser(r).(SetUser), decodeUser(r, "before").Account}
}

func (ListUsers) Code() op.Code             { return op.CodeListUsers }
func (ListUsers) Check(op.Limits) *op.Error { return nil }
func (ListUsers) AppendTo(b []byte) []byte  { return b }
func decodeListUsers(r *op.Decoder) op.Op   { return ListUsers{} }

func (Login) Code() op.Code             { return op.CodeLogin }
func (Login) Check(op.Limits) *op.Error { return nil }
func (o Login) AppendTo(b []byte) []byte {
	return op.AppendString(op.AppendString(b, o.Name), o.Secret)
}
func decodeLogin(r *op.Decoder) op.Op {
	return Login{Name: string(r.Bytes("name")), Secret: string(r.Bytes("secret"))}
}

// Operations for certificates. See docs/decisions/0029-peer-port.md.

// Invite lets the cluster keep the sealed certificate of a new node for TTL ms, until somebody accepts it.
type Invite struct {
	Node   string // for the log
	ID     []byte // has InvitationID bytes
	Sealed []byte
	TTL    int64
}

// Accept takes the sealed certificate of an invitation. Value: the certificate. It can be taken once. The caller need not log in, since
// only the invitation's token can name it.
type Accept struct{ ID []byte }

// Revoke ends all connections with a certificate, and lets nodes refuse new ones. Version: the map's new epoch.
type Revoke struct {
	Serial string // in hexadecimal
	Ends   int64  // when the certificate ends by itself, in ms since the Unix epoch
}

// Bounds of invitations.
const (
	InvitationID     = 32       // bytes
	MaxInvitation    = 32 << 10 // bytes
	MaxInvitationTTL = 7 * 24 * 3600 * 1000
)

func checkInvitation(id []byte) *op.Error {
	if len(id) != InvitationID {
		return op.Invalid("id", "has %d bytes; it must have %d", len(id), InvitationID)
	}
	return nil
}

// String leaves the secrets out, for logs.
func (o Invite) String() string { return o.Node }
func (Accept) String() string   { return "" }

func (Invite) Code() op.Code { return op.CodeInvite }
func (o Invite) Check(op.Limits) *op.Error {
	if len(o.Sealed) > MaxInvitation {
		return op.Invalid("sealed", "has %d bytes; the limit is %d", len(o.Sealed), MaxInvitation)
	}
	return cmp.Or(op.CheckMillis("ttl", o.TTL, 1, MaxInvitationTTL), checkInvitation(o.ID))
}
func (o Invite) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendBytes(op.AppendBytes(op.AppendString(b, o.Node), o.ID), o.Sealed), o.TTL)
}
func decodeInvite(r *op.Decoder) op.Op {
	return Invite{Node: string(r.Bytes("node")), ID: r.Bytes("id"), Sealed: r.Bytes("sealed"), TTL: r.Int("ttl")}
}

func (Accept) Code() op.Code               { return op.CodeAccept }
func (o Accept) Check(op.Limits) *op.Error { return checkInvitation(o.ID) }
func (o Accept) AppendTo(b []byte) []byte  { return op.AppendBytes(b, o.ID) }
func decodeAccept(r *op.Decoder) op.Op     { return Accept{ID: r.Bytes("id")} }

func (Revoke) Code() op.Code              { return op.CodeRevoke }
func (Revoke) Check(op.Limits) *op.Error  { return nil } // the cluster map checks it
func (o Revoke) AppendTo(b []byte) []byte { return op.AppendInt(op.AppendString(b, o.Serial), o.Ends) }
func decodeRevoke(r *op.Decoder) op.Op {
	return Revoke{Serial: string(r.Bytes("serial")), Ends: r.Int("ends")}
}
