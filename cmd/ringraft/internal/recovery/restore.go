package recovery

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/backup"
	"github.com/ringraft/ringraft/internal/pace"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/rule"
)

// This file sends the records of a backup to a cluster. See docs/decisions/0047-backups.md.

const (
	restoreAtOnce = 4       // slots that are restored at once; with more, other writes wait for long
	restoreBytes  = 1 << 20 // of records in a request, unless one is larger
	restoreMost   = op.MaxKeys
	restoreBeat   = 10 * time.Second // see keepRestoring
)

func restoreSnapshot(ctx context.Context, cmd *console.Invocation, args []string) error {
	slots := make([]int64, op.Slots)
	var saved op.GroupSettings
	_, err := readBackup(cmd, args[0], func(_ uint64, c raftfsm.Contents) {
		if c.Settings.Epoch >= saved.Epoch {
			saved = c.Settings
		}
		for slot, size := range c.Slots {
			slots[slot] += size
		}
	})
	if err != nil {
		return err
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	m, nodes, err := admin.Survey(ctx, cmd.Client)
	if err != nil {
		return fmt.Errorf("fetching the status: %w", err)
	}
	replace := cmd.CLI.Bool("replace")
	for _, g := range admin.NewStatusDocument(m, nodes).Groups {
		if g.Keys > 0 && !replace {
			return fmt.Errorf("restoring: the cluster has records; use an empty one, or --replace: %w", client.ErrConditionNotMet)
		}
	}
	if err := checkCapacity(m, nodes, slots); err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	rules, err := planRules(cmd, m, saved)
	if err != nil {
		return fmt.Errorf("restoring the rules: %w", err)
	}
	admin.WarnOfRepeatedIDs(cmd, m)
	if replace {
		cmd.Note("all records of cluster %s will be replaced", m.Cluster)
		if err := cmd.Confirm(ctx, m.Cluster); err != nil {
			return err
		}
	}
	r, f, err := openBackup(cmd, args[0])
	if err != nil {
		return err
	}
	defer f.Close()
	id, err := cmd.Client.BeginRestore(ctx)
	if err != nil {
		return fmt.Errorf("restoring %s: %w", args[0], err)
	}
	restored, err := (&restorer{client: cmd.Client, id: id, perSecond: float64(m.Settings.Speed() / int64(len(m.Groups[0].Replicas)))}).restore(ctx, r)
	if err == nil {
		err = cmd.Client.EndRestore(ctx, op.Restore{ID: id, Done: true, Blank: !replace})
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_ = cmd.Client.EndRestore(ctx, op.Restore{ID: id}) // otherwise the cluster gives it up after two minutes
		return fmt.Errorf("restoring %s: %w", args[0], err)
	}
	if err := rules.apply(ctx, cmd.Client); err != nil {
		return fmt.Errorf("the records are restored, but not all rules; restore again with --replace: %w", err)
	}
	return cmd.Show(map[string]int{"records": restored}, fmt.Sprintf("%d records restored", restored))
}

// checkCapacity refuses a backup that the cluster has no room for. Otherwise records would be evicted, or a node would have too little
// memory. slots are the logical bytes of each slot.
func checkCapacity(m placement.Map, nodes []op.NodeStatus, slots []int64) error {
	groups := map[uint64]int64{}
	for slot, size := range slots {
		groups[m.GroupOf(uint16(slot))] += size
	}
	for _, g := range m.Groups {
		if limit := m.MaxBytesOf(g.ID); m.Settings.Automatic && groups[g.ID] > limit {
			return fmt.Errorf("group %d would get %s, and has room for %s; %s: %w",
				g.ID, console.FormatBytes(float64(groups[g.ID])), console.FormatBytes(float64(limit)), admin.CapacityAdvice(m), client.ErrConditionNotMet)
		}
		if groups[g.ID] > m.Settings.MaxBytes {
			return fmt.Errorf("group %d would get %s, and the setting max-bytes is %s; raise it, or add groups: %w",
				g.ID, console.FormatBytes(float64(groups[g.ID])), placement.FormatSize(m.Settings.MaxBytes), client.ErrConditionNotMet)
		}
	}
	for _, n := range nodes {
		needs := int64(0)
		for _, r := range n.Replicas {
			needs += r.MemoryUsed + groups[r.Group]
		}
		if placed, _ := m.Node(n.Node); m.Settings.Automatic && placed.Room > 0 {
			n.Memory = placed.Room
		}
		if n.Memory > 0 && needs > n.Memory {
			return fmt.Errorf("%s has %s for records, and needs %s for the old and the new ones; add nodes, or use a new cluster: %w",
				n.Node, console.FormatBytes(float64(n.Memory)), console.FormatBytes(float64(needs)), client.ErrConditionNotMet)
		}
	}
	return nil
}

// restorer sends records of a backup.
type restorer struct {
	client *client.Client
	id     uint64 // of the restore
	// perSecond is how many bytes are sent: the setting move-rate, shared by the replicas of a group, which all get them.
	perSecond float64
	pace      pace.Pace
}

// restore sends all records of a backup, some slots at once.
func (rs *restorer) restore(ctx context.Context, r *backup.Reader) (restored int, err error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var writing sync.WaitGroup
	writing.Go(func() { rs.keepRestoring(ctx) })
	places := make(chan struct{}, restoreAtOnce)
	err = r.Each(func(slot uint16, records []op.Adopted) error {
		own := restorable(records)
		restored += len(own)
		places <- struct{}{}
		writing.Go(func() {
			defer func() { <-places }()
			if err := rs.restoreSlot(ctx, slot, own); err != nil {
				stop(err)
			}
		})
		return context.Cause(ctx)
	}, nil)
	for range restoreAtOnce { // until all are done
		places <- struct{}{}
	}
	err = cmp.Or(context.Cause(ctx), err)
	stop(nil)
	writing.Wait()
	return restored, err
}

// keepRestoring tells all groups from time to time that the restore is under way, until ctx ends. Some may get no records for long.
func (rs *restorer) keepRestoring(ctx context.Context) {
	for tasks.Pause(ctx, restoreBeat) {
		m, err := rs.client.Map(ctx)
		for _, g := range m.Groups {
			if err == nil {
				_ = rs.client.Refill(ctx, op.Refill{Restore: rs.id, Adopt: op.Adopt{OnSlot: uint16(slices.Index(m.Slots, g.ID))}}) // the next one may succeed
			}
		}
	}
}

// restorable returns copies of the records that mean something in another cluster.
func restorable(records []op.Adopted) (own []op.Adopted) {
	for _, r := range records {
		if op.KindOf(r.Key).Has(op.Restorable) {
			r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
			own = append(own, r)
		}
	}
	return own
}

func (rs *restorer) restoreSlot(ctx context.Context, slot uint16, records []op.Adopted) error {
	for len(records) > 0 {
		n, size := 0, 0
		for n < len(records) && n < restoreMost && (n == 0 || size+len(records[n].Value) <= restoreBytes) {
			size += len(records[n].Key) + len(records[n].Value)
			n++
		}
		rs.pace.Wait(ctx, size, rs.perSecond)
		if err := rs.client.Refill(ctx, op.Refill{Restore: rs.id, Adopt: op.Adopt{OnSlot: slot, Records: records[:n]}}); err != nil {
			return fmt.Errorf("slot %d: %w", slot, err)
		}
		records = records[n:]
	}
	return nil
}

// restoredRules is what a restore adds to the cluster's configuration: the backup's rules for prefixes that have none, and its
// maxmemory-policy if the cluster has the default one.
type restoredRules struct {
	rules  []rule.Rule
	policy rule.Policy // 0: no change
}

// planRules returns an error if the cluster cannot take them.
func planRules(cmd *console.Invocation, m placement.Map, saved op.GroupSettings) (plan restoredRules, err error) {
	if policy := rule.Policy(saved.Eviction); policy > rule.StringsLFU && m.Settings.Policy() == rule.StringsLRU {
		if m, err = m.WithSetting("maxmemory-policy", policy.String()); err != nil {
			return plan, err
		}
		plan.policy = policy
	}
	rules, _, err := saved.Rules.Decode()
	for _, r := range rules {
		if own, known := m.Rule(r.Prefix); known {
			if own != r {
				cmd.Note("the cluster keeps its rule for %s; the backup has: %s", console.Quoted(r.Prefix), placement.FormatRule(r))
			}
			continue
		}
		if r.MaxBytes > m.Capacity() {
			r.MaxBytes = m.Capacity()
			cmd.Note("the quota of %s is lowered to the cluster's memory", console.Quoted(r.Prefix))
		}
		if m, err = m.WithRule(r); err != nil {
			return plan, err
		}
		plan.rules = append(plan.rules, r)
	}
	return plan, err
}

// apply never lets a key fall under the wrong rule meanwhile: longer prefixes come first, and the policy comes last.
func (plan restoredRules) apply(ctx context.Context, c *client.Client) error {
	for _, r := range slices.Backward(plan.rules) {
		if err := c.SetRule(ctx, r, true); err != nil {
			return err
		}
	}
	if plan.policy == 0 {
		return nil
	}
	return c.SetConfig(ctx, "maxmemory-policy", plan.policy.String())
}
