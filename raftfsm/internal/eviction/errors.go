package eviction

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/rulematch"
	"github.com/ringraft/ringraft/op"
)

// Sessions store these errors, so the digest depends on their words.

func outOfMemory(format string, args ...any) *op.Error {
	return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(format, args...)}
}

// GroupFull refuses grow bytes that do not fit beside the unevictable ones.
func (l Limits) GroupFull(p *Partitions, grow, unevictable int64) *op.Error {
	if p.ruled {
		return outOfMemory("%d bytes do not fit beside the %d that maxmemory-policy %s and the rules keep; the group's limit is %d (setting max-bytes)",
			grow, unevictable, p.list[0].policy, l.settings.MaxBytes)
	}
	return outOfMemory("%d bytes do not fit beside the %d that are never evicted, of protected records, sessions and transactions; the group's limit is %d (setting max-bytes)",
		grow, unevictable, l.settings.MaxBytes)
}

// QuotaFull refuses grow bytes under a rule.
func (l Limits) QuotaFull(p *Partition, grow int64) *op.Error {
	return outOfMemory("%s", rulematch.OverQuota(p.prefix, p.policy, grow, p.Unevictable, p.Quota))
}

// AnswersFull refuses a record beyond [Limits.Answers].
func (l Limits) AnswersFull(bytes int64) *op.Error {
	return outOfMemory("answers kept under idempotency keys have %d bytes of the group, and their share is %d, a tenth of the setting max-bytes: let keys end sooner, or raise it",
		bytes, l.Answers())
}

// StagingFull refuses a piece beyond [Limits.Staged].
func (l Limits) StagingFull(bytes int64) *op.Error {
	return outOfMemory("large transactions in progress have %d bytes, and the group's limit is %d (setting max-bytes)", bytes, l.settings.MaxBytes)
}

// BackupTooLarge refuses the records of a restore.
func (l Limits) BackupTooLarge(bytes int64) *op.Error {
	return outOfMemory("the backup has over %d bytes for a group whose limit is %d (setting max-bytes)", bytes, l.settings.MaxBytes)
}

// Full refuses what [Locks.Admits] does not admit.
func (l Locks) Full(grow op.Ration) *op.Error {
	return outOfMemory("locks, which are keys set with NX, have %d bytes of the group, and their share is %d, a quarter of the setting max-bytes: set cached values without NX, or raise it",
		l.refusable(), l.limit(grow.Granted))
}
