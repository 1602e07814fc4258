package archiver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/archive"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
)

// This file has what comes before a change of the setting archive. A typo must not end a working archive. So all nodes first open the
// new location, one creates the descriptor, and all read it back.

// trialPatience is how long the store may take for a step of the trial.
const trialPatience = 20 * time.Second

// trialRetry leaves the last attempt half of that time.
var trialRetry = objectstore.Retry{Patience: trialPatience / 2}

// survey is a call that a node answers even without an archive.
type survey struct {
	Location string `codec:"location,omitempty"` // that the node should open
	Archive  string `codec:"archive,omitempty"`  // the ID that it should find there
}

type surveyAnswer struct {
	Flag    string `codec:"flag,omitempty"`    // the node's --archive
	Problem string `codec:"problem,omitempty"` // why it cannot use the location

	node    string
	silence error // why it has not answered
}

func (a *Archiver) answerSurvey(ctx context.Context, s survey) surveyAnswer {
	reply := surveyAnswer{Flag: a.cfg.Flags.Location}
	if s.Location == "" {
		return reply
	}
	if err := a.try(ctx, s); err != nil {
		reply.Problem = err.Error()
	}
	return reply
}

func (a *Archiver) try(ctx context.Context, s survey) error {
	store, err := a.cfg.Open(s.Location)
	if err != nil {
		return err
	}
	defer store.Close()
	if s.Archive == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, trialPatience)
	defer cancel()
	var found *archive.Archive
	err = trialRetry.Do(ctx, func() (err error) {
		found, err = archive.OpenOwn(ctx, store, a.cluster.Map().Cluster)
		return err
	})
	if errors.Is(err, archive.ErrNoArchive) || err == nil && found.ID != s.Archive {
		return errors.New("it does not see what another node has written there; mount the same directory on all nodes, or use a bucket")
	}
	return err
}

// surveyAll asks all nodes, in the order of the map.
func (a *Archiver) surveyAll(ctx context.Context, s survey) []surveyAnswer {
	timeout := callTimeout
	if s.Archive != "" {
		timeout += trialPatience
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	nodes := a.cluster.Map().Nodes
	answers := make([]surveyAnswer, len(nodes))
	tasks.InParallel(nodes, func(i int, node placement.Node) {
		encoded, err := a.cluster.Call(ctx, node.ID, op.EncodeDetail(call{Survey: &s}))
		if err == nil {
			err = op.DecodeDetail(encoded, &answers[i])
		}
		answers[i].node = node.ID
		answers[i].silence = err
	})
	return answers
}

// Flags returns the flag --archive of each node that answers, by its name. That of a node without the flag is "".
func (a *Archiver) Flags(ctx context.Context) map[string]string {
	flags := map[string]string{}
	for _, reply := range a.surveyAll(ctx, survey{}) {
		if reply.silence == nil {
			flags[reply.node] = reply.Flag
		}
	}
	return flags
}

// PrepareLocation implements [source.Archiver].
func (a *Archiver) PrepareLocation(ctx context.Context, value string) (location string, _ error) {
	store, err := a.cfg.Open(value)
	if err != nil {
		return "", err
	}
	location = store.String()
	_ = store.Close() // it has no connections yet
	if err := a.tryEverywhere(ctx, survey{Location: location}); err != nil {
		return "", err
	}
	present, _ := a.current()
	if present != nil && present.location == location { // a flag becomes the setting even while its store is down
		return location, nil
	}
	id, err := a.createAt(ctx, location)
	if err != nil {
		return "", err
	}
	return location, a.tryEverywhere(ctx, survey{Location: location, Archive: id})
}

// tryEverywhere ignores nodes that are down. They report their trouble in the status when they return.
func (a *Archiver) tryEverywhere(ctx context.Context, s survey) error {
	for _, reply := range a.surveyAll(ctx, s) {
		if reply.Problem != "" {
			return fmt.Errorf("%s: %s", reply.node, reply.Problem)
		}
	}
	return nil
}

// createAt returns the ID of the cluster's archive at a location. It creates that if there is none.
func (a *Archiver) createAt(ctx context.Context, location string) (id string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, trialPatience)
	defer cancel()
	d := newDestination(a.cfg, a.cluster, location)
	defer d.closeStore()
	err := trialRetry.Do(ctx, func() error {
		_, err := d.find(ctx)
		if errors.Is(err, archive.ErrNoArchive) {
			return d.create(ctx)
		}
		return err
	})
	return d.foundID(), err
}
