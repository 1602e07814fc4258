package eviction

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

// Sessions store these errors, so the digest depends on their words.

func outOfMemory(format string, args ...any) *op.Error {
	return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(format, args...)}
}

// GroupFull refuses grow bytes that do not fit beside the unevictable ones.
func (l Limits) GroupFull(p *Partitions, grow, unevictable int64) *op.Error {
	if l.explainsRefusals() {
		return outOfMemory("%d bytes do not fit beside the %d that cannot be evicted, and the group's limit is %d (setting max-bytes); %s; %s",
			grow, unevictable, l.settings.MaxBytes, p.neverEvicted(), l.remedy(p.list[0].policy, grow))
	}
	if p.ruled {
		return outOfMemory("%d bytes do not fit beside the %d that maxmemory-policy %s and the rules keep; the group's limit is %d (setting max-bytes)",
			grow, unevictable, p.list[0].policy, l.settings.MaxBytes)
	}
	return outOfMemory("%d bytes do not fit beside the %d that are never evicted, of protected records, sessions and transactions; the group's limit is %d (setting max-bytes)",
		grow, unevictable, l.settings.MaxBytes)
}

func (p *Partitions) neverEvicted() string {
	text := "maxmemory-policy " + rulematch.NeverEvicts(p.list[0].policy)
	if len(p.list) > 1 {
		text += ", and rules can have other policies (ringraft rule list)"
	}
	return text
}

func (l Limits) remedy(policy rule.Policy, grow int64) string {
	switch {
	case grow > l.settings.MaxBytes:
		return "write less at once, or add memory"
	case evictsAllKeys(policy):
		return "delete keys, or add memory"
	}
	return "delete keys, add memory, or for a cache run CONFIG SET maxmemory-policy allkeys-lru"
}

// explained returns the end of an error, which older levels lack.
func (b Behavior) explained(end string) string {
	if !b.explainsRefusals() {
		return ""
	}
	return end
}

// QuotaFull refuses grow bytes under a rule.
func (l Limits) QuotaFull(p *Partition, grow int64) *op.Error {
	return outOfMemory("%s%s", rulematch.OverQuota(p.prefix, p.policy, grow, p.Unevictable, p.Quota), l.explained(rulematch.QuotaPolicy(p.policy)))
}

// AnswersFull refuses a record beyond [Limits.Answers].
func (l Limits) AnswersFull(bytes int64) *op.Error {
	return outOfMemory("answers kept under idempotency keys have %d bytes of the group, and their share is %d, a tenth of the setting max-bytes: let keys end sooner, or raise it%s",
		bytes, l.Answers(), l.explained("; no maxmemory-policy evicts them"))
}

// StagingFull refuses a piece beyond [Limits.Staged].
func (l Limits) StagingFull(bytes int64) *op.Error {
	return outOfMemory("large transactions in progress have %d bytes, and the group's limit is %d (setting max-bytes)%s",
		bytes, l.settings.MaxBytes, l.explained("; no maxmemory-policy evicts them; write less at once, or add memory"))
}

// BackupTooLarge refuses the records of a restore.
func (l Limits) BackupTooLarge(bytes int64) *op.Error {
	return outOfMemory("the backup has over %d bytes for a group whose limit is %d (setting max-bytes)%s",
		bytes, l.settings.MaxBytes, l.explained("; no maxmemory-policy evicts during a restore; add memory"))
}

// Full refuses what [Locks.Admits] does not admit.
func (l Locks) Full(grow op.Ration) *op.Error {
	return outOfMemory("locks, which are keys set with NX, have %d bytes of the group, and their share is %d, a quarter of the setting max-bytes: set cached values without NX, or raise it",
		l.unyielding(), l.limit(grow.Granted))
}
