package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// Event is something that happened to the cluster.
type Event struct {
	Number uint64    `codec:"number" json:"number"` // from 1, without gaps
	Time   int64     `codec:"time" json:"time"`     // ms since the Unix epoch; it goes back only at a ClockStepped
	Kind   EventKind `codec:"event" json:"event"`
	Node   string    `codec:"node,omitempty" json:"node,omitempty"`
	GroupChange
	Setting string `codec:"setting,omitempty" json:"setting,omitempty"`
	Value   string `codec:"value,omitempty" json:"value,omitempty"` // of the setting, the new feature level, or the number of nodes
	Lock    string `codec:"lock,omitempty" json:"lock,omitempty"`   // its name, perhaps cut off
	Token   uint64 `codec:"token,omitempty" json:"token,omitempty"` // of the lock's holder

	User   string `codec:"user,omitempty" json:"user,omitempty"`     // who flushed or undid
	Client string `codec:"client,omitempty" json:"client,omitempty"` // from which host
}

// EventKind is the kind of an event.
type EventKind string

// The kinds of events.
const (
	ClusterFormed  EventKind = "cluster-formed"
	NodeJoined     EventKind = "node-joined"
	NodeLeaving    EventKind = "node-leaving"
	NodeStaying    EventKind = "node-staying" // after it was to leave
	NodeLost       EventKind = "node-lost"
	NodeRemoved    EventKind = "node-removed"
	ChangeBegun    EventKind = "change-begun"
	ChangeDone     EventKind = "change-done"
	ChangeGivenUp  EventKind = "change-given-up"
	GroupRecovered EventKind = "group-recovered" // from one replica, since the others were lost
	GroupReset     EventKind = "group-reset"     // without records, since most of its replicas were lost
	LevelRaised    EventKind = "level-raised"
	SettingChanged EventKind = "setting-changed"
	ReadersChanged EventKind = "readers-changed" // in the zone that Setting names
	RestoreBegun   EventKind = "restore-begun"
	RestoreDone    EventKind = "restore-done"
	RestoreGivenUp EventKind = "restore-given-up"
	LockBroken     EventKind = "lock-broken" // an operator has taken it from its holder

	RuleSet     EventKind = "rule-set" // for the prefix in Setting
	RuleRemoved EventKind = "rule-removed"
	Flushed     EventKind = "flushed"    // by the command in Value
	UndoBegun   EventKind = "undo-begun" // Value says of what

	ClockStepped EventKind = "clock-stepped" // by the duration in Value

	RoleChanged EventKind = "role-changed" // of a replica, or else of a node: Value is witness or data

	HandedOver EventKind = "handed-over" // the leaderships of From, to a fitter node
)

// String returns a sentence.
func (e Event) String() string {
	text := ""
	switch e.Kind {
	case ClusterFormed:
		return "the cluster has formed; number of nodes: " + e.Value
	case NodeJoined:
		return e.Node + " has joined"
	case NodeLeaving:
		return e.Node + " is leaving"
	case NodeStaying:
		return e.Node + " is no longer leaving"
	case NodeRemoved:
		return e.Node + " was removed"
	case ChangeBegun:
		return e.GroupChange.String()
	case ChangeDone:
		return "done: " + e.GroupChange.String()
	case GroupRecovered:
		return fmt.Sprintf("group %d recovers from its replica on %s, since the others were lost", e.Group, e.Node)
	case GroupReset:
		return fmt.Sprintf("group %d was reset and is empty, since most of its replicas had lost their data", e.Group)
	case LevelRaised:
		return "the feature level is " + e.Value + " now"
	case SettingChanged:
		return e.Setting + " is " + e.Value + " now"
	case ReadersChanged:
		return "readers of each group in zone " + e.Setting + ": " + e.Value
	case RestoreBegun:
		return "a backup is being restored"
	case RestoreDone:
		return "done: all records are those of the backup"
	case RestoreGivenUp:
		return "the backup is not restored; no record has changed"
	case LockBroken:
		return fmt.Sprintf("the lock %q was taken from its holder, token %d", e.Lock, e.Token)
	case RuleSet:
		return fmt.Sprintf("rule for %s set: %s", database.Quote(e.Setting), e.Value)
	case RuleRemoved:
		return fmt.Sprintf("rule for %s removed", database.Quote(e.Setting))
	case Flushed:
		return fmt.Sprintf("%s by user %q from %s", e.Value, e.User, e.Client)
	case UndoBegun:
		return fmt.Sprintf("undo by user %q: %s", e.User, e.Value)
	case ClockStepped:
		return "the cluster has followed a step of the clocks by " + e.Value
	case RoleChanged:
		if e.Node != "" {
			return e.Node + " is a " + e.Value + " node now"
		}
		return e.GroupChange.String()
	case HandedOver:
		text = e.From + " has handed its leadership to " + e.To
	case NodeLost:
		text = e.Node + " is declared lost"
	case ChangeGivenUp:
		text = fmt.Sprintf("group %d: the new replica on %s is abandoned", e.Group, e.To)
		switch {
		case len(e.Nodes) > 0:
			text = fmt.Sprintf("split of group %d aborted", e.Group)
		case e.To == "":
			text = fmt.Sprintf("group %d: the %s on %s stays for now", e.Group, cmp.Or(e.What, "replica"), e.From)
		}
	default:
		return string(e.Kind) // of a newer version
	}
	return withReason(text, e.Why)
}

// EventsBetween returns what has happened between two maps, without numbers and times. why is the reason if a node or a change is
// given up, or a replica gets another role.
func EventsBetween(before, after Map, why string) []Event {
	if before.Epoch == 0 {
		return []Event{{Kind: ClusterFormed, Value: strconv.Itoa(len(after.Nodes))}}
	}
	events := nodeEvents(before, after, why)
	for _, g := range after.Groups {
		old, _ := before.Group(g.ID)
		events = append(events, resetEvents(old, g)...)
		events = append(events, changeEvents(old, g, after, why)...)
		events = append(events, roleEvents(old, g, why)...)
	}
	if before.FeatureLevel != after.FeatureLevel {
		events = append(events, Event{Kind: LevelRaised, Value: strconv.FormatUint(after.FeatureLevel, 10)})
	}
	if step := time.Duration(after.WallOffset-before.WallOffset) * time.Millisecond; step != 0 {
		events = append(events, Event{Kind: ClockStepped, Value: step.Round(time.Second).String()})
	}
	if before.Settings != after.Settings || before.Archive != after.Archive {
		old := slices.Concat(before.Settings.List(), before.Archive.List())
		for i, s := range slices.Concat(after.Settings.List(), after.Archive.List()) {
			if s.Value != old[i].Value && (s.Name != policySetting || compat.At(after.FeatureLevel).MemoryRules) {
				events = append(events, Event{Kind: SettingChanged, Setting: s.Name, Value: s.Value})
			}
		}
	}
	if before.Copies != after.Copies && compat.At(after.FeatureLevel).Routine {
		events = append(events, Event{Kind: SettingChanged, Setting: ReplicasSetting, Value: strconv.Itoa(after.Copies)})
	}
	if before.Settings.MemoryCopies != after.Settings.MemoryCopies {
		events = append(events, Event{Kind: SettingChanged, Setting: MemoryCopiesSetting, Value: after.memoryCopiesSetting().Value})
	}
	for _, z := range slices.Concat(before.Readers, after.Readers) {
		e := Event{Kind: ReadersChanged, Setting: z.Zone, Value: strconv.Itoa(after.Readers.in(z.Zone))}
		if before.Readers.in(z.Zone) != after.Readers.in(z.Zone) && !slices.ContainsFunc(events, func(old Event) bool { return old.Kind == e.Kind && old.Setting == e.Setting }) {
			events = append(events, e)
		}
	}
	return slices.Concat(events, restoreEvents(before, after), ruleEvents(before, after))
}

func restoreEvents(before, after Map) (events []Event) {
	switch {
	case before.Restoring == after.Restoring:
		return nil
	case before.Restoring != 0 && after.Restored == before.Restoring:
		events = append(events, Event{Kind: RestoreDone})
	case before.Restoring != 0:
		events = append(events, Event{Kind: RestoreGivenUp})
	}
	if after.Restoring != 0 {
		events = append(events, Event{Kind: RestoreBegun})
	}
	return events
}

func nodeEvents(before, after Map, why string) (events []Event) {
	for _, n := range after.Nodes {
		old, known := before.Node(n.ID)
		e := Event{Node: n.ID}
		switch {
		case !known || n.Joined != old.Joined:
			e.Kind = NodeJoined
		case n.Witness && !old.Witness:
			e.Kind, e.Value = RoleChanged, "witness"
		case old.Witness && !n.Witness:
			e.Kind, e.Value = RoleChanged, "data"
		case n.State == old.State:
			continue
		case n.State == Lost:
			e.Kind, e.Why = NodeLost, why
		case n.State == Leaving:
			e.Kind = NodeLeaving
		default:
			e.Kind = NodeStaying
		}
		events = append(events, e)
	}
	for _, n := range before.Nodes {
		if _, stays := after.Node(n.ID); !stays {
			events = append(events, Event{Kind: NodeRemoved, Node: n.ID})
		}
	}
	return events
}

func changeEvents(old, g Group, after Map, why string) (events []Event) {
	if g.Revived != nil && (old.Revived == nil || *old.Revived != *g.Revived) {
		events = append(events, Event{Kind: GroupRecovered, Node: g.Revived.Node, GroupChange: GroupChange{Group: g.ID}})
	}
	if old.Change != nil && g.Change != nil && old.Change.ID == g.Change.ID {
		return events
	}
	if c := old.Change; c != nil {
		e := Event{Kind: ChangeDone, GroupChange: Proposal{g.ID, *c}.Summary()}
		if !after.has(g, c) {
			e.Kind, e.Why = ChangeGivenUp, cmp.Or(why, after.Nodes.awayOf(c))
		}
		events = append(events, e)
	}
	if g.Change != nil {
		events = append(events, Event{Kind: ChangeBegun, GroupChange: Proposal{g.ID, *g.Change}.Summary()})
	}
	return events
}

// roleEvents returns an event for each replica that stays, and becomes warm or cold.
func roleEvents(old, g Group, why string) (events []Event) {
	for _, r := range g.Replicas {
		cold := slices.Contains(g.Cold, r.Node)
		if cold == slices.Contains(old.Cold, r.Node) || !slices.Contains(old.Replicas, r) {
			continue
		}
		change := GroupChange{Group: g.ID, What: roleChange, To: r.Node, Why: why}
		if cold {
			change.From, change.To = r.Node, ""
		}
		events = append(events, Event{Kind: RoleChanged, GroupChange: change})
	}
	return events
}

// has reports whether a change of a group is done.
func (m Map) has(g Group, c *Change) (done bool) {
	switch {
	case c.Child != nil:
		_, done = m.Group(c.Child.Group)
	case c.Add.Node == "":
		return !slices.Contains(g.Members(), *c.Drop)
	case c.Reader:
		return slices.Contains(g.Readers, c.Add)
	default:
		return slices.Contains(g.Replicas, c.Add)
	}
	return done
}
