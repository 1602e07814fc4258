// Package samples has an operation of each kind, for tests that range over all of them.
package samples

import (
	"bytes"
	"math"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/rule"
)

// KeyEnd is what the keys of samples end with, and nothing else of them.
const KeyEnd = "\x00\xff"

// Operations returns one operation of every code in the table.
func Operations() []op.Op {
	key, other, value := []byte("k"+KeyEnd), []byte("b"+KeyEnd), bytes.Repeat([]byte{'v'}, 300)
	cache := rule.Rule{Prefix: "cache:", Evict: "lru", MaxBytes: 1 << 20, NoFlush: true}
	return []op.Op{
		op.Get{Key: key}, op.Stat{Key: key}, op.Get{Key: key, Inspect: true}, op.MGet{Keys: [][]byte{key, other}},
		op.MStat{Keys: [][]byte{key, other}},
		op.Scan{Prefix: []byte("p"), Cursor: op.ScanCursor(7, []byte("pa")), Last: 9, Limit: 10, Values: true},
		op.Scan{Prefix: []byte{}, Cursor: op.ScanCursor(7, nil), Last: 9, Limit: 10, Attached: true},
		op.Set{Key: key, Value: value, TTL: 1 << 40, Protect: true}, op.Set{Key: key, Value: []byte{}, KeepTTL: true},
		op.Set{Key: key, Value: value, TTL: 9, Counter: true},
		op.Set{Key: key, Value: value, Sticky: true}, op.Set{Key: key, Value: value, KeepProtection: true}, op.Set{Key: key, Value: value, Rationed: true}, op.Set{Key: key, Value: value, Lock: true},
		op.Set{Key: key, Value: value, Cond: op.Cond{Kind: op.CondValue, Value: []byte("old"), Show: true}},
		op.Delete{Key: key}, op.Delete{Key: key, Cond: op.Cond{Kind: op.CondVersion, Version: math.MaxUint64}},
		op.Expire{Key: key, TTL: 70000, Cond: op.Cond{Kind: op.CondPresent}}, op.Expire{Key: key, TTL: 70000, Lock: true},
		op.Delete{Key: key, Cond: op.Cond{Kind: op.CondAnswer, Value: value, Question: &op.Question{Name: []byte("hget"), Args: [][]byte{value}}}},
		op.Add{Key: key, Delta: math.MinInt64}, op.Add{Key: key, Delta: -1, Min: new(int64), Max: new(int64), Clamp: true, TTL: 9},
		op.MSet{Pairs: []op.Pair{{Key: key, Value: value}, {Key: other, Value: []byte{}}}, TTL: 5},
		op.MDelete{Keys: [][]byte{key}, Cond: op.Cond{Kind: op.CondAbsent}},
		txnop.Txn{
			Compares: []op.Compare{{Key: key, Cond: op.Cond{Kind: op.CondAbsent}}},
			Then:     []op.Op{op.Set{Key: key, Value: value}, op.Get{Key: other}},
			Else:     []op.Op{op.Delete{Key: key}},
		},
		txnop.Once{
			Key: op.AttachedKey(7, op.AnswerKind, []byte("name"+KeyEnd)), Mark: bytes.Repeat([]byte{5}, txnop.MarkSize), TTL: 9,
			Txn: txnop.Txn{Compares: []op.Compare{{Key: key, Cond: op.Cond{Kind: op.CondPresent}}}, Then: []op.Op{op.Add{Key: key, Delta: 1}}, Else: []op.Op{op.Get{Key: key}}},
		},
		txnop.Once{
			Key: op.AttachedKey(7, op.AnswerKind, []byte("name"+KeyEnd)), Mark: bytes.Repeat([]byte{5}, txnop.MarkSize), TTL: 9, Rationed: true,
			Txn: txnop.Txn{Then: []op.Op{op.Add{Key: key, Delta: 1}}},
		},
		txnop.Series{Ops: []op.Op{op.Set{Key: key, Value: value}, op.Get{Key: key}, op.Delete{Key: other}, op.Delete{Key: other}}},
		op.Splice{Key: key, At: op.AtEnd, Part: value, Mask: []byte{}, Max: 1 << 20}, op.Splice{Key: key, At: 1 << 20, Part: []byte{1}, Mask: []byte{3}, Max: 1 << 24},
		lockop.Place{Name: key, Token: 7, Wait: 50}, lockop.Held{Name: key, Token: 7}, lockop.Holder{Name: key, Known: 7, Wait: 10}, lockop.ShowLock{Name: key}, op.AwaitJob{Name: key, Wait: 50},
		op.Scan{Prefix: []byte("p"), Cursor: op.ScanCursor(7, []byte("pa")), Last: 9, Limit: 10, Values: true, Locks: lockop.Holders{}},
		op.Scan{Prefix: []byte("p"), Cursor: op.ScanCursor(7, []byte("pa")), Last: 9, Limit: 10, Values: true, Queues: true},
		op.Scan{Prefix: []byte("p"), Cursor: op.ScanCursor(7, []byte("pa")), Last: 9, Limit: 10, Values: true, Outboxes: true},
		op.Follow{OnSlot: op.XXHash.SlotOf(key), Key: key, From: op.Cursor{Index: 1 << 40, Number: 3}, Limit: 10, Wait: 100}, op.Follow{Key: []byte("p"), Prefix: true, Limit: 1},
		lockop.Acquire{Name: key, Units: 1, Of: 3, TTL: 30_000, Wait: true, Owner: []byte("me")}, lockop.Renew{Name: key, Token: 7, TTL: lockop.Forever}, lockop.Release{Name: key, Token: 7},
		lockop.Take{Name: key, Units: 2, Interval: 1000, Burst: 10}, lockop.Admit{OnSlot: 7, Name: key, Token: 9},
		txnop.Fenced{Name: []byte("{k" + KeyEnd + "}lock"), Token: 9, Since: 1 << 40, Op: op.Set{Key: key, Value: value}},
		op.OpenSession{OnSlot: 4095, TTL: 60_000}, op.OpenSession{OnSlot: 4095, TTL: 60_000, Owner: math.MaxUint64}, txnop.AbortTxn{ID: TxnID(9), Home: 4095}, op.CloseSession{OnSlot: 4095, Session: 1 << 40},
		clusterop.Hello{Cluster: "c1"}, clusterop.ClusterMap{Epoch: math.MaxUint64}, clusterop.Status{All: true},
		clusterop.Transfer{Group: 3, To: "n2"}, clusterop.SetConfig{Name: "max-bytes", Value: "1GiB"}, clusterop.Upgrade{}, clusterop.SetPriority{Node: "n2", Priority: 10}, clusterop.SetNode{Node: "n2", State: "leaving"}, clusterop.SetGroups{Number: 12}, clusterop.SetReaders{Zone: "a", Count: 2}, clusterop.Recover{Group: 3, Node: "n1"}, clusterop.Save{}, clusterop.History{After: 1 << 40}, clusterop.ReadSaved{Node: "n1", Name: "x", Offset: 5}, txnop.Hold{OnSlot: 3, TTL: 100, Backup: 8},
		groupop.Adopt{OnSlot: op.XXHash.SlotOf([]byte("k" + KeyEnd)), Last: true, Records: []op.Adopted{{Key: []byte("k" + KeyEnd), Record: op.Record{Value: []byte("v"), Version: 7, Deadline: 9, Protected: true}}}},
		clusterop.Restore{ID: 1 << 40, Done: true, Blank: true}, groupop.Suspend{OnSlot: 4095, Restore: 9, Blank: true}, groupop.EndRestore{Restore: 9, Done: true}, groupop.EndRestore{Restore: 9, FreshIDs: true},
		groupop.Refill{Restore: 9, Adopt: groupop.Adopt{OnSlot: 7}}, clusterop.ListUsers{}, clusterop.HotKeys{}, clusterop.Pin{Key: key, End: true}, clusterop.Login{Name: "app", Secret: "s"},
		clusterop.Invite{Node: "n4", ID: bytes.Repeat([]byte{3}, clusterop.InvitationID), Sealed: value, TTL: 60_000}, clusterop.Accept{ID: bytes.Repeat([]byte{3}, clusterop.InvitationID)}, clusterop.Revoke{Serial: "12ab", Ends: 1 << 41},
		clusterop.SetUser{Account: access.Account{Name: "app", Secrets: []access.Secret{{Hash: value, Verifier: value}}, Rights: access.Rights{Grants: []access.Grant{{Prefix: "app:", Write: true}}, May: access.Scan}}, Revoke: true, Remove: true},
		clusterop.ChangeUser{SetUser: clusterop.SetUser{Account: access.Account{Name: "app"}}, Before: access.Account{Name: "app", Off: true}},
		groupop.Inherit{After: 1 << 40, Index: 1<<40 + 2, Entry: value}, groupop.Split{Change: 9, Child: 5, Slots: []groupop.SlotRun{{First: 0, Last: 7}, {First: 9, Last: 4095}}}, groupop.EndSplit{Change: 9, Gone: true},
		txnop.Txn{Then: []op.Op{op.Get{Key: key}}, ID: TxnID(3)}, txnop.GetTxn{ID: TxnID(4), Home: 4095},
		txnop.Prepare{Attempt: Attempt(1), Compares: []op.Compare{{Key: key, Cond: op.Cond{Kind: op.CondPresent}}}, Ops: []op.Op{op.Delete{Key: key}}},
		txnop.Prepare{Attempt: Attempt(1), Ops: []op.Op{op.Expire{Key: key, TTL: 5}}, Lean: true},
		txnop.Decide{Attempt: Attempt(2), Commit: true, Ops: []op.Op{op.Get{Key: key}}, Participants: []uint16{0, 4095}, Payload: 1 << 20},
		txnop.Decide{Attempt: Attempt(3)}, txnop.Finish{Attempt: Attempt(4), OnSlot: 300, Commit: true}, txnop.Finish{Attempt: Attempt(4), OnSlot: 300, Forget: true}, txnop.Finish{Attempt: Attempt(4), OnSlot: 300, Unknown: true}, txnop.Finish{Attempt: Attempt(4), OnSlot: 300, Unknown: true, AllRemovals: true}, op.EndTxns{Txns: []op.EndedTxn{{ID: TxnID(6), Home: 4095, Outcome: op.Aborted}}},
		txnop.Forget{Attempt: Attempt(5)},
		op.Element{Key: key, Name: []byte("hset"), Args: [][]byte{[]byte("f"), []byte("v")}, Seed: 1 << 60}, op.Elements{Key: key, Name: []byte("hget"), Args: [][]byte{[]byte("f")}},
		op.Pop{Element: op.Element{Key: key, Name: []byte("lpop"), Args: [][]byte{[]byte("2")}}, Delivery: bytes.Repeat([]byte{3}, op.DeliverySize)},
		op.Rewrite{Key: key, Base: 7, Root: op.Patch{Head: 8, Tail: 16, Middle: value}, Pages: []op.Patch{{Number: 3, Middle: value}}, Deadline: 1 << 41},
		op.Scan{Prefix: []byte("p"), Cursor: op.ScanCursor(7, []byte("pa")), Last: 9, Limit: 10, Database0: true},
		op.Scan{Prefix: []byte{}, Cursor: op.ScanCursor(7, nil), Last: 9, Limit: 10, Attached: true, Fronts: true},
		op.Scan{Prefix: []byte("p"), Cursor: op.ScanCursor(7, []byte("pa")), Last: 9, Limit: 10, Summaries: true},
		op.Scan{Prefix: []byte("p"), Cursor: op.ScanCursor(7, []byte("pa")), Last: 9, Limit: 10, Sizes: true},
		op.Replace{Key: key, Image: []byte("\x00\xc2\xc3\xc2\xc4\x00\xc4\x01v"), IfAbsent: true}, op.Upload{Key: key, Number: 2, Piece: value},
		op.GetRange{Key: key, Start: 3, End: -1}, op.InspectPart{Key: key, From: 1 << 22},
		op.InspectHead{Key: key, Most: op.HeadBytes},
		groupop.Evict{OnSlot: 7, Keep: 1 << 28, SpareLong: true}, groupop.EvictOwn{Evict: groupop.Evict{OnSlot: 7, Keep: 1 << 28}, Owner: []byte("shop:1")},
		op.ClaimLoads{Loads: []op.Load{{Key: key}, {Key: other, Replaces: 7}}, Owner: 3, TTL: 6000}, op.RenewLoads{Keys: [][]byte{key}, Owner: 3},
		op.ClaimLoads{Loads: []op.Load{{Key: key}}, Owner: 3, TTL: 6000, Lasting: true}, op.WatchLoads{Loads: []op.Load{{Key: key, Replaces: 7}}, Tokens: []uint64{9}, Since: []uint64{8}, Wait: 50},
		op.ShareLoads{Results: []op.LoadResult{{Key: key, Token: 9, Data: value}}},
		op.OutdateLoads{Slots: []uint16{7, 9}, Prefix: []byte("shop:")}, clusterop.Clear{Prefix: []byte("shop:"), From: 7},
		op.AwaitLoads{Loads: []op.Load{{Key: key, Replaces: 7}}, Wait: 50}, op.Set{Key: key, Value: value, Cond: op.Cond{Kind: op.CondLease, Version: 7}},
		op.Follow{Key: []byte("p"), Prefix: true, Limit: 1, KeysOnly: true},
		txnop.LockPrefixes{Slots: []uint16{7, 9}, ID: 3, Prefixes: [][]byte{[]byte("shop:")}},
		op.DraftString{OnSlot: 7, ID: 9, Base: 11, Length: 1 << 29, At: 1 << 28, Part: value, Rest: 1 << 20},
		op.CommitString{Key: key, ID: 9, TTL: 60_000, Deadline: 1 << 41, Sticky: true},
		op.Edit{Key: key, Base: 7, Length: 1 << 20, Extents: []op.Extent{{At: 9, Bytes: value}}, TTL: 60_000, Deadline: 1 << 41, Sticky: true},
		op.Attach{Key: op.AttachedKey(7, op.PieceKind, key), Value: value}, txnop.Staged{OnSlot: 7, ID: math.MaxUint64, Pieces: 3},
		txnop.Staged{OnSlot: 7, ID: 1, Pieces: 3, Due: 1 << 41},
		op.Flush{Slots: []uint16{0, 7, 4095}, Databases: 1<<15 | 1, Limit: 2048},
		op.NoteFlush{OnSlot: 7, Databases: 1 << 3},
		op.Requeue{Key: key, Delivery: bytes.Repeat([]byte{3}, op.DeliverySize)},
		outboxop.Emit{Key: []byte("order:1"), Outbox: key, Body: value, Keep: 60_000},
		outboxop.ReadEvents{Outbox: []byte("orders"), Group: []byte("mail"), First: 7, Last: 4095, From: 9, Limit: 10, Wait: 100},
		outboxop.ShowOutbox{Outbox: []byte("orders"), First: 7, Last: 4095},
		outboxop.TrimOutbox{OutboxParts: outboxop.OutboxParts{Outbox: []byte("orders"), First: 7, Last: 9}, Groups: [][]byte{[]byte("mail")}, Age: 1000, SpareExpiring: true},
		outboxop.DropOutbox{OutboxParts: outboxop.OutboxParts{Outbox: []byte("orders"), First: 7, Last: 9}, Group: []byte("mail")},
		outboxop.TakeEvents{Outbox: []byte("orders"), Group: key, Parts: []outboxop.EventReader{{OnSlot: 7, Token: 9, Next: 1 << 40, Lease: 30_000, Failures: 2, Done: true}}},
		clusterop.SetRule{Rule: rule.Rule{Prefix: "codes:", NoRedelivery: true}},
		clusterop.SetRule{Rule: rule.Rule{Prefix: "pages:", Compress: true}},
		clusterop.SetRule{Rule: cache}, clusterop.BeginFlush{Command: "FLUSHDB 3", User: "shop", Client: "192.0.2.1"},
		clusterop.RestorePoint{Reason: clusterop.PointUndo, Note: "database 3"},
		clusterop.RestorePrivate{Private: op.EncodeDetail(struct{}{})},
		op.MeasureRule{OnSlot: 7, Rules: op.NewGroupRules([]rule.Rule{cache}, 1024), Cursor: []byte("0123456789")},
		groupop.Configure{Settings: op.GroupSettings{MaxBytes: 1 << 30, Epoch: 301, Eviction: op.Eviction(rule.NoEviction), Rules: op.NewGroupRules([]rule.Rule{cache}, 1024)}},
		groupop.StoreDictionary{Dictionary: value}, groupop.RetireDictionary{ID: [8]byte{7: 1}},
		groupop.SetClock{Epoch: 300, WallOffset: -1 << 35, LogOffset: 1 << 22, SetBack: 9},
		groupop.Sweep{Limit: 512}, lockop.Lead{}, groupop.Configure{Settings: op.GroupSettings{MaxBytes: 1 << 30, Epoch: 300, Eviction: op.EvictS3FIFO}},
	}
}

// TxnID returns the id of a transaction.
func TxnID(n byte) []byte { return bytes.Repeat([]byte{n}, op.TxnIDSize) }

// Attempt returns an attempt at a transaction.
func Attempt(n byte) op.Attempt {
	return op.Attempt{ID: TxnID(n), Number: math.MaxUint64 - uint64(n), Home: 4095, Deadline: 1 << 41}
}
