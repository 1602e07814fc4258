package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The main journal of a move stores its plan: the sources and their shards. Each shard has a journal of its own, with its offset.
// An import, and a move of release 1.1, have no plan. Their offset is in the main journal.

// plannedHistory is the History of a main journal with a plan. It tells a move from an import, also for release 1.1.
const plannedHistory = "planned"

// plannedSource is the stored form of a layout. It has no credentials.
type plannedSource struct {
	Address   string      `json:"address"`
	Databases map[int]int `json:"databases,omitempty"`
	Slots     []string    `json:"slots"`           // of each shard
	Nodes     []string    `json:"nodes,omitempty"` // the ids in a Redis Cluster
	Stale     bool        `json:"stale,omitempty"` // slots have moved, so it must be copied again
}

func (l layout) planned() plannedSource {
	return plannedSource{Address: l.Address, Databases: l.Databases, Slots: l.slots(), Nodes: slices.Sorted(maps.Keys(l.nodes))}
}

// matches reports whether a layout continues this source. It may have another address, and more databases.
func (p plannedSource) matches(l layout) bool {
	for from, to := range p.Databases {
		if db, mapped := l.Databases[from]; !mapped || db != to {
			return false
		}
	}
	if p.Databases == nil && l.Databases != nil {
		return false
	}
	if !l.isCluster() {
		return len(p.Nodes) == 0
	}
	return slices.ContainsFunc(p.Nodes, func(id string) bool { return l.nodes[id].Address != "" })
}

// isResharded reports whether the journals of this source do not fit a layout that matches it.
func (p plannedSource) isResharded(l layout) bool {
	return p.Stale || !slices.Equal(p.Slots, l.slots())
}

// plan lists the sources of a move. Their positions name their journals.
type plan []plannedSource

// String returns the arguments of the move.
func (p plan) String() string {
	var args []string
	for _, source := range p {
		if source.Databases == nil {
			args = append(args, source.Address)
		}
		for _, from := range slices.Sorted(maps.Keys(source.Databases)) {
			args = append(args, fmt.Sprintf("%d=%s/%d", source.Databases[from], source.Address, from))
		}
	}
	return strings.Join(args, " ")
}

// arrange returns the layouts in the order of the plan.
func (p plan) arrange(layouts []layout) ([]layout, error) {
	left := slices.Clone(layouts)
	var arranged []layout
	for _, source := range p {
		if i := slices.IndexFunc(left, source.matches); i >= 0 {
			arranged = append(arranged, left[i])
			left = slices.Delete(left, i, i+1)
		}
	}
	if len(left) > 0 || len(arranged) < len(p) {
		return nil, fmt.Errorf("the unfinished move has other sources: %v; name those to resume it, or add --replace to begin again", p)
	}
	return arranged, nil
}

func shardJournalName(source, shard int) string {
	return fmt.Sprintf("%s:source%d:shard%d", journalName, source, shard)
}

// journalsOf returns the names of a source's journals.
func (p plan) journalsOf(source int) (names []string) {
	for shard := range p[source].Slots {
		names = append(names, shardJournalName(source, shard))
	}
	return names
}

// journalsFor returns the name of the journal with each shard's offset.
func (p plan) journalsFor(l layout) ([]string, error) {
	source := slices.IndexFunc(p, func(s plannedSource) bool { return s.matches(l) })
	switch {
	case p == nil:
		return slices.Repeat([]string{journalName}, len(l.shards)), nil
	case source < 0:
		return nil, fmt.Errorf("the unfinished move has other sources: %v; name those", p)
	case p[source].isResharded(l):
		return nil, fmt.Errorf("the Redis Cluster %s was resharded; let ringraft migrate follow copy it again", l.Address)
	}
	return p.journalsOf(source), nil
}

// journals returns the names of all shards' journals.
func (p plan) journals() (names []string) {
	for source := range p {
		names = append(names, p.journalsOf(source)...)
	}
	return names
}

// readProgress returns the stored progress of a journal. It is empty if the journal does not exist.
func (c *Cluster) readProgress(ctx context.Context, name string) (progress, error) {
	j := c.journal(name)
	defer j.close()
	err := j.load(ctx)
	return j.progress, err
}

// fenceShards shuts out the followers and loaders of a plan. It returns their last progress.
func (c *Cluster) fenceShards(ctx context.Context, p plan) (last []progress, err error) {
	for _, name := range p.journals() {
		j := c.journal(name)
		err := j.claim(ctx, func() error { return nil })
		if err == nil {
			_, err = j.doAll(ctx, c.deleteLanes(name))
		}
		j.close()
		if err != nil {
			return nil, err
		}
		last = append(last, j.progress)
	}
	return last, nil
}

// deleteLanes returns the command that deletes the progress of these journals' loaders.
func (c *Cluster) deleteLanes(journals ...string) command {
	del := newCommand(journalDB, "DEL")
	for _, name := range journals {
		for _, key := range c.laneKeys(name) {
			del.args = append(del.args, []byte(key.Name))
		}
	}
	return del
}

// deleteJournals is deleteLanes, and also deletes the journals.
func (c *Cluster) deleteJournals(journals ...string) command {
	del := c.deleteLanes(journals...)
	for _, name := range journals {
		del.args = append(del.args, []byte(name))
	}
	return del
}
