package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/pace"
	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
)

// This file sends the records of a backup to a cluster. See docs/decisions/0047-backups.md.

const (
	restoreAtOnce = 4       // slots that are restored at once; with more, other writes wait for long
	restoreBytes  = 1 << 20 // of records in a request, unless one is larger
	restoreMost   = op.MaxKeys
	restoreBeat   = 10 * time.Second // see keepRestoring
)

func restoreSnapshot(ctx context.Context, cmd *command, args []string) error {
	slots := make([]int64, op.Slots)
	var saved op.GroupSettings
	_, err := cmd.readBackup(args[0], func(_ uint64, c raftfsm.Contents) {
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
	if err := cmd.connect(); err != nil {
		return err
	}
	m, nodes, err := survey(ctx, cmd.client)
	if err != nil {
		return fmt.Errorf("asking for the status: %w", err)
	}
	replace := cmd.c.Bool("replace")
	for _, g := range newStatusDocument(m, nodes).Groups {
		if g.Keys > 0 && !replace {
			return fmt.Errorf("restoring: the cluster has records; use an empty one, or --replace: %w", client.ErrConditionNotMet)
		}
	}
	if err := room(m, nodes, slots); err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	rules, err := planRules(cmd, m, saved)
	if err != nil {
		return fmt.Errorf("restoring the rules: %w", err)
	}
	cmd.warnOfRepeatedIDs(m)
	if replace {
		cmd.note("all records of cluster %s will be replaced", m.Cluster)
		if err := cmd.confirm(ctx, m.Cluster); err != nil {
			return err
		}
	}
	r, f, err := cmd.openBackup(args[0])
	if err != nil {
		return err
	}
	defer f.Close()
	id, err := cmd.client.BeginRestore(ctx)
	if err != nil {
		return fmt.Errorf("restoring %s: %w", args[0], err)
	}
	restored, err := (&restorer{client: cmd.client, id: id, perSecond: float64(m.Settings.Speed() / int64(len(m.Groups[0].Replicas)))}).restore(ctx, r)
	if err == nil {
		err = cmd.client.EndRestore(ctx, op.Restore{ID: id, Done: true, Blank: !replace})
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_ = cmd.client.EndRestore(ctx, op.Restore{ID: id}) // otherwise the cluster gives it up after two minutes
		return fmt.Errorf("restoring %s: %w", args[0], err)
	}
	if err := rules.apply(ctx, cmd.client); err != nil {
		return fmt.Errorf("the records are restored, but not all rules; restore again with --replace: %w", err)
	}
	return cmd.show(map[string]int{"records": restored}, fmt.Sprintf("%d records restored", restored))
}

// room refuses a backup that the cluster has no room for. Otherwise records would be evicted, or a node would have too little
// memory. slots are the logical bytes of each slot.
func room(m placement.Map, nodes []op.NodeStatus, slots []int64) error {
	groups := map[uint64]int64{}
	for slot, size := range slots {
		groups[m.GroupOf(uint16(slot))] += size
	}
	for _, g := range m.Groups {
		if limit := m.MaxBytesOf(g.ID); m.Settings.Automatic && groups[g.ID] > limit {
			return fmt.Errorf("group %d would get %s, and has room for %s; %s: %w",
				g.ID, bytesText(float64(groups[g.ID])), bytesText(float64(limit)), moreRoom(m), client.ErrConditionNotMet)
		}
		if groups[g.ID] > m.Settings.MaxBytes {
			return fmt.Errorf("group %d would get %s, and the setting max-bytes is %s; raise it, or let the cluster have more groups: %w",
				g.ID, bytesText(float64(groups[g.ID])), placement.FormatSize(m.Settings.MaxBytes), client.ErrConditionNotMet)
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
				n.Node, bytesText(float64(n.Memory)), bytesText(float64(needs)), client.ErrConditionNotMet)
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
func (rs *restorer) restore(ctx context.Context, r *backupReader) (restored int, err error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var writing sync.WaitGroup
	writing.Go(func() { rs.keepRestoring(ctx) })
	places := make(chan struct{}, restoreAtOnce)
	err = r.each(func(slot uint16, records []op.Adopted) error {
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
