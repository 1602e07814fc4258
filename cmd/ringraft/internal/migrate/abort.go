package migrate

import (
	"context"
	"errors"
	"fmt"
)

// Abort ends an unfinished [Follow], and deletes all keys and functions of the cluster. It asks confirm first. It may be repeated.
func Abort(ctx context.Context, c *Cluster, confirm func(cluster string) error) error {
	j := c.journal(journalName)
	defer j.close()
	if err := j.load(ctx); err != nil {
		return err
	}
	if err := j.checkAbortable(); err != nil {
		return err
	}
	doomed, err := c.planReset(ctx, scope{})
	if err != nil {
		return err
	}
	if doomed.forbidden != nil {
		return doomed.forbidden
	}
	c.note(fmt.Sprintf("this deletes the copy of %s from cluster %s: %v", j.Source, c.placed.Cluster, doomed))
	if err := confirm(c.placed.Cluster); err != nil {
		return err
	}
	err = j.claim(ctx, func() error {
		err := j.checkAbortable() // the move may have finished during the prompt
		j.Phase = copying
		j.Failed = "the move was aborted"
		return err
	})
	if err != nil {
		return err
	}
	if _, err := c.fenceShards(ctx, j.Plan); err != nil {
		return err
	}
	c.addRestorePoint(ctx)
	if err := j.reset(ctx); err != nil {
		return err
	}
	return j.remove(ctx)
}

func (p progress) checkAbortable() error {
	switch {
	case p.Phase == "":
		return errNoMigration
	case p.Phase == complete:
		return errors.New("the cluster has all data, and clients may use it already; run ringraft migrate finish again")
	case p.History == "":
		return errors.New("an import is unfinished, and its keys may be mixed with the cluster's; repeat it, or run ringraft migrate finish --force")
	}
	return nil
}
