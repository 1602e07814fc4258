package op

import (
	"cmp"
	"slices"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/ringraft/ringraft/internal/auth/access"
)

// This file has the cluster operations: status, members, backups, upgrades, hot keys, users and certificates. Those for restores and
// rules are beside the group operations that carry them out.
//
//   - A node answers them. They have neither Apply nor Read.
//   - Their answers are documents that go-msgpack encodes as maps by field name, so that they can grow. Codec tags never change.
//
// See docs/decisions/0046-members.md and docs/decisions/0035-feature-levels.md.

// Hello greets a node. Detail: a Greeting. It is refused if Cluster is not empty, and not the
// node's cluster. The Epoch of its Request is the newest feature level that the client knows, or 0. A cluster with [RedisHash] refuses
// clients below feature level 53, which would compute wrong slots.
type Hello struct{ Cluster string }

// Greeting is the answer to Hello.
type Greeting struct {
	Cluster string `codec:"cluster"`
	Node    string `codec:"node"`
	Epoch   uint64 `codec:"epoch"`
}

func (Hello) Code() Code                 { return CodeHello }
func (Hello) Check(Limits) *Error        { return nil }
func (o Hello) AppendTo(b []byte) []byte { return appendString(b, o.Cluster) }
func (r *reader) hello() Op              { return Hello{Cluster: string(r.bytes("cluster"))} }

// ClusterMap asks for the cluster map. Detail: an encoded placement.Map, or empty if the node has
// none newer than Epoch.
type ClusterMap struct{ Epoch uint64 }

func (ClusterMap) Code() Code                 { return CodeMap }
func (ClusterMap) Check(Limits) *Error        { return nil }
func (o ClusterMap) AppendTo(b []byte) []byte { return appendUint(b, o.Epoch) }
func (r *reader) clusterMap() Op              { return ClusterMap{Epoch: r.uint("epoch")} }

// Transfer hands the leadership of Group to node To, or, if that is empty, to its
// best follower, and makes the new leader the preferred one. Detail: the new
// leader's id as a string.
type Transfer struct {
	Group uint64
	To    string
}

func (Transfer) Code() Code                 { return CodeTransfer }
func (Transfer) Check(Limits) *Error        { return nil }
func (o Transfer) AppendTo(b []byte) []byte { return appendString(appendUint(b, o.Group), o.To) }
func (r *reader) transfer() Op {
	return Transfer{Group: r.uint("group"), To: string(r.bytes("to"))}
}

// SetConfig changes the setting Name to Value. Version is the map's new epoch.
type SetConfig struct{ Name, Value string }

func (SetConfig) Code() Code                 { return CodeSetConfig }
func (SetConfig) Check(Limits) *Error        { return nil }
func (o SetConfig) AppendTo(b []byte) []byte { return appendString(appendString(b, o.Name), o.Value) }
func (r *reader) setConfig() Op {
	return SetConfig{Name: string(r.bytes("name")), Value: string(r.bytes("value"))}
}

// SetNode says what a node is to the cluster: member, leaving, lost or removed. Version is the map's new epoch.
type SetNode struct{ Node, State string }

func (SetNode) Code() Code { return CodeSetNode }
func (o SetNode) Check(Limits) *Error {
	if !slices.Contains([]string{"member", "leaving", "lost", "removed"}, o.State) {
		return Invalid("state", "is %.40q; it must be member, leaving, lost or removed", o.State)
	}
	return nil
}
func (o SetNode) AppendTo(b []byte) []byte { return appendString(appendString(b, o.Node), o.State) }
func (r *reader) setNode() Op {
	return SetNode{Node: string(r.bytes("node")), State: string(r.bytes("state"))}
}

// SetGroups says how many groups the cluster should have. Groups are divided until there are as many. Version is the map's
// new epoch.
type SetGroups struct{ Number int }

func (SetGroups) Code() Code                 { return CodeSetGroups }
func (o SetGroups) Check(Limits) *Error      { return checkAtLeast("groups", int64(o.Number), 1) }
func (o SetGroups) AppendTo(b []byte) []byte { return appendInt(b, int64(o.Number)) }
func (r *reader) setGroups() Op              { return SetGroups{Number: int(r.int("number"))} }

// Recover lets a group that has lost its majority go on from its replica on Node. What only the other replicas had is lost.
// Version is the map's new epoch.
type Recover struct {
	Group uint64 `codec:"group"`
	Node  string `codec:"node"`
}

func (Recover) Code() Code                 { return CodeRecover }
func (Recover) Check(Limits) *Error        { return nil }
func (o Recover) AppendTo(b []byte) []byte { return appendString(appendUint(b, o.Group), o.Node) }
func (r *reader) recoverGroup() Op {
	return Recover{Group: r.uint("group"), Node: string(r.bytes("node"))}
}

// SetReaders changes how many readers each group should have in a zone. Version is the map's new epoch.
type SetReaders struct {
	Zone  string
	Count int64
}

func (SetReaders) Code() Code                 { return CodeSetReaders }
func (SetReaders) Check(Limits) *Error        { return nil }
func (o SetReaders) AppendTo(b []byte) []byte { return appendInt(appendString(b, o.Zone), o.Count) }
func (r *reader) setReaders() Op {
	return SetReaders{Zone: string(r.bytes("zone")), Count: r.int("count")}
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

func (Save) Code() Code               { return CodeSave }
func (Save) Check(Limits) *Error      { return nil }
func (Save) AppendTo(b []byte) []byte { return b }
func (r *reader) save() Op            { return Save{} }

// ReadSaved reads a part of a copy. Value: the bytes from Offset on. Found reports whether the copy ends there. There may
// be no bytes yet.
type ReadSaved struct {
	Node, Name string
	Offset     int64
}

func (ReadSaved) Code() Code { return CodeReadSaved }
func (o ReadSaved) Check(Limits) *Error {
	if o.Offset < 0 {
		return Invalid("offset", "is %d", o.Offset)
	}
	return nil
}
func (o ReadSaved) AppendTo(b []byte) []byte {
	return appendInt(appendString(appendString(b, o.Node), o.Name), o.Offset)
}
func (r *reader) readSaved() Op {
	return ReadSaved{Node: string(r.bytes("node")), Name: string(r.bytes("name")), Offset: r.int("offset")}
}

// EncodeDetail returns v in MessagePack.
func EncodeDetail(v any) []byte {
	var b []byte
	h := detailHandle()
	codec.NewEncoderBytes(&b, h).MustEncode(v)
	return b
}

// DecodeDetail fills v, a pointer, from the MessagePack document b.
func DecodeDetail(b []byte, v any) error {
	return codec.NewDecoderBytes(b, detailHandle()).Decode(v)
}

// detailHandle is shared, because a handle caches what it has learnt about types. That takes longer than encoding a short document.
var detailHandle = sync.OnceValue(func() *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{WriteExt: true}
	h.RawToString = true
	h.Canonical = true
	return h
})

// History asks what has happened to the cluster. Nodes keep the last 1,000 events. Detail: a []placement.Event, those with a
// number above After.
type History struct{ After uint64 }

func (History) Code() Code                 { return CodeHistory }
func (History) Check(Limits) *Error        { return nil }
func (o History) AppendTo(b []byte) []byte { return appendUint(b, o.After) }
func (r *reader) history() Op              { return History{After: r.uint("after")} }

// Upgrade raises the cluster's feature level to the newest that all nodes know. It is refused if a
// node does not answer, or if that is no higher level. Result: Number is the new level.
type Upgrade struct{}

func (Upgrade) Code() Code               { return CodeUpgrade }
func (Upgrade) Check(Limits) *Error      { return nil }
func (Upgrade) AppendTo(b []byte) []byte { return b }
func (r *reader) upgrade() Op            { return Upgrade{} }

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

func (HotKeys) Code() Code               { return CodeHotKeys }
func (HotKeys) Check(Limits) *Error      { return nil }
func (HotKeys) AppendTo(b []byte) []byte { return b }
func (r *reader) hotKeys() Op            { return HotKeys{} }

// Pin makes clients always spread their reads of Key over all nodes, or ends that. Version is the map's new epoch.
type Pin struct {
	Key []byte
	End bool
}

func (Pin) Code() Code                 { return CodePin }
func (o Pin) Check(l Limits) *Error    { return l.CheckKey(o.Key) }
func (o Pin) AppendTo(b []byte) []byte { return appendBool(appendBytes(b, o.Key), o.End) }
func (r *reader) pin() Op              { return Pin{Key: r.bytes("key"), End: r.bool("end")} }

// spreadDetail is the Detail of a Get whose key gets so many that clients should ask all nodes for it. No document looks like that, nor do [Stages].
var spreadDetail = []byte{stagesMark}

// MarkSpread adds to the answer to a Get that clients should spread their reads of its key over all nodes, for some seconds.
func MarkSpread(res *Result) {
	if res.Err == nil && len(res.Detail) == 0 {
		res.Detail = spreadDetail
	}
}

// TakeSpread removes what MarkSpread has added, and reports whether it was there.
func TakeSpread(res *Result) bool {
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

func (SetUser) Code() Code { return CodeSetUser }
func (o SetUser) Check(Limits) *Error {
	if err := o.Account.Check(); err != nil {
		return Invalid("user", "%v", err)
	}
	return nil
}

// userDocument is an account in a request. Releases up to 1.3 ignore the other fields.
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
	return appendBool(appendBool(appendBytes(b, EncodeDetail(doc)), o.Revoke), o.Remove)
}
func (r *reader) setUser() Op {
	doc := r.user("user")
	for i := range min(len(doc.Secrets), len(doc.Verifiers)) {
		doc.Secrets[i].Verifier = append([]byte(nil), doc.Verifiers[i]...)
	}
	return SetUser{Account: doc.Account, Drop: append([][]byte(nil), doc.Drop...), Revoke: r.bool("revoke"), Remove: r.bool("remove")}
}

func (r *reader) user(field string) (a userDocument) {
	if b := r.bytes(field); len(b) > maxAccount { // its elements take more memory than their bytes
		r.fail("%s: has %d bytes; the limit is %d", field, len(b), maxAccount)
	} else if err := DecodeDetail(b, &a); err != nil {
		r.fail("%s: %v", field, err)
	}
	return a
}

func (ChangeUser) Code() Code { return CodeChangeUser }
func (o ChangeUser) AppendTo(b []byte) []byte {
	return appendBytes(o.SetUser.AppendTo(b), EncodeDetail(o.Before))
}
func (r *reader) changeUser() Op { return ChangeUser{r.setUser().(SetUser), r.user("before").Account} }

func (ListUsers) Code() Code               { return CodeListUsers }
func (ListUsers) Check(Limits) *Error      { return nil }
func (ListUsers) AppendTo(b []byte) []byte { return b }
func (r *reader) listUsers() Op            { return ListUsers{} }

func (Login) Code() Code                 { return CodeLogin }
func (Login) Check(Limits) *Error        { return nil }
func (o Login) AppendTo(b []byte) []byte { return appendString(appendString(b, o.Name), o.Secret) }
func (r *reader) login() Op {
	return Login{Name: string(r.bytes("name")), Secret: string(r.bytes("secret"))}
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

func checkInvitation(id []byte) *Error {
	if len(id) != InvitationID {
		return Invalid("id", "has %d bytes; it must have %d", len(id), InvitationID)
	}
	return nil
}

// String leaves the secrets out, for logs.
func (o Invite) String() string { return o.Node }
func (Accept) String() string   { return "" }

func (Invite) Code() Code { return CodeInvite }
func (o Invite) Check(Limits) *Error {
	if len(o.Sealed) > MaxInvitation {
		return Invalid("sealed", "has %d bytes; the limit is %d", len(o.Sealed), MaxInvitation)
	}
	return cmp.Or(checkMillis("ttl", o.TTL, 1, MaxInvitationTTL), checkInvitation(o.ID))
}
func (o Invite) AppendTo(b []byte) []byte {
	return appendInt(appendBytes(appendBytes(appendString(b, o.Node), o.ID), o.Sealed), o.TTL)
}
func (r *reader) invite() Op {
	return Invite{Node: string(r.bytes("node")), ID: r.bytes("id"), Sealed: r.bytes("sealed"), TTL: r.int("ttl")}
}

func (Accept) Code() Code                 { return CodeAccept }
func (o Accept) Check(Limits) *Error      { return checkInvitation(o.ID) }
func (o Accept) AppendTo(b []byte) []byte { return appendBytes(b, o.ID) }
func (r *reader) accept() Op              { return Accept{ID: r.bytes("id")} }

func (Revoke) Code() Code                 { return CodeRevoke }
func (Revoke) Check(Limits) *Error        { return nil } // the cluster map checks it
func (o Revoke) AppendTo(b []byte) []byte { return appendInt(appendString(b, o.Serial), o.Ends) }
func (r *reader) revoke() Op {
	return Revoke{Serial: string(r.bytes("serial")), Ends: r.int("ends")}
}
