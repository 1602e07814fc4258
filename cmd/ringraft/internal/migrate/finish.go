package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// finishPatience is how long Finish waits for a follower that is silent, or whose source gets writes or is not known to be current.
const finishPatience = 15 * time.Second

// Finish waits until the running [Follow] has all data of all sources, and ends it. Then it lets keys expire, and removes the progress.
// With force, it takes the data as it is.
func Finish(ctx context.Context, c *Cluster, force bool) error {
	j := c.journal(journalName)
	defer j.close()
	if err := j.loadUnfinished(ctx); err != nil {
		return err
	}
	gap := ""
	switch {
	case force:
		gap = j.knownGap()
		err := j.claim(ctx, func() error {
			j.Fields = j.Fields || j.Phase == copying
			j.Phase = complete
			return nil
		})
		if err != nil {
			return err
		}
	case j.Phase != complete:
		if err := j.awaitFollower(ctx); err != nil {
			withdrawing, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTimeout)
			defer cancel()
			_, failed := j.do(withdrawing, journalDB, "HDEL", journalName, "finish")
			return errors.Join(err, failed)
		}
	}
	shards, err := c.fenceShards(ctx, j.Plan)
	if err != nil {
		return fmt.Errorf("%w; keys do not expire until you run the command again", err)
	}
	for _, s := range shards {
		j.Fields = j.Fields || s.Fields || s.Phase != replaying
		gap = cmp.Or(gap, s.knownGap())
	}
	if gap != "" {
		c.note("the data may be incomplete: " + gap)
	}
	if err := j.release(ctx); err != nil {
		return fmt.Errorf("%w; keys do not expire until you run the command again", err)
	}
	if j.Policy != "" {
		if err := c.setPolicy(ctx, j.Policy); err != nil {
			return err
		}
	}
	return j.remove(ctx)
}

// knownGap returns why the cluster is known or likely to lack data, or "".
func (p progress) knownGap() string {
	switch {
	case p.Failed != "":
		return p.Failed
	case p.Phase == copying || p.Phase == replaying && p.History == "":
		return "the copy of " + p.awaited() + " had not ended"
	case p.Doubt != "":
		return p.awaited() + ": " + p.Doubt
	}
	return p.Conflict
}

// awaited returns the address of the server that holds up the move, or else those of all sources.
func (p progress) awaited() string { return cmp.Or(p.Awaited, p.Source) }

func (j *journal) awaitFollower(ctx context.Context) error {
	for moved, quiet, step := time.Now(), time.Now(), j.Step; j.Phase != complete; step = j.Step {
		switch {
		case j.Failed != "":
			return j.failure()
		case j.Phase == "":
			return errTakenOver
		case j.History == "":
			return errors.New("an import is unfinished; repeat it, or add --force to take the data as it is")
		case j.Phase != replaying:
			return fmt.Errorf("the copy of %s is not complete; wait until ringraft migrate follow shows that it follows", j.awaited())
		case time.Since(moved) > finishPatience:
			return errors.New("ringraft migrate follow is not running, or cannot reach the source; start it, or add --force to take the data as it is")
		case time.Since(quiet) > finishPatience && j.Doubt != "":
			return fmt.Errorf("%s may lack the last writes: %s. --force takes the data as it is", j.awaited(), j.Doubt)
		case time.Since(quiet) > finishPatience && j.Conflict != "":
			return errors.New(j.Conflict)
		case time.Since(quiet) > finishPatience:
			return fmt.Errorf("writes still come from %s; stop its clients, wait until there is no lag, and try again", j.awaited())
		case !j.finish:
			if _, err := j.do(ctx, journalDB, "HSET", journalName, "finish", 1); err != nil {
				return err
			}
		}
		tasks.Pause(ctx, beat/5)
		if err := j.load(ctx); err != nil {
			return err
		}
		if j.Step != step {
			moved = time.Now()
		}
		if !j.Busy && j.Doubt == "" && j.Conflict == "" {
			quiet = time.Now()
		}
	}
	return nil
}
