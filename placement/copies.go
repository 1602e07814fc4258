package placement

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
)

// ReplicasSetting is the name of the setting for [Map.Copies].
const ReplicasSetting = "replicas"

// MemoryCopiesSetting is the name of the setting for [Settings.MemoryCopies].
const MemoryCopiesSetting = "memory-copies"

// allCopies is the default of that setting.
const allCopies = "all"

// ListSettings returns all that [Map.WithSetting] changes: the [Settings], the numbers of replicas, and the [Archive].
func (m Map) ListSettings() []Setting {
	return slices.Concat(m.Settings.List(), []Setting{m.replicasSetting(), m.memoryCopiesSetting()}, m.Archive.List())
}

func (m Map) replicasSetting() Setting {
	return Setting{
		Name:    ReplicasSetting,
		Value:   strconv.Itoa(cmp.Or(m.WantedCopies(), 3)),
		Help:    "replicas of each group, 1 or 3 or 5 or 7, default 3",
		Choices: []string{"1", "3", "5", "7"},
	}
}

// withCopies changes only the setting. The planner then adds replicas as far as there are nodes, or drops some.
func (m Map) withCopies(value string) (Map, error) {
	copies, _ := strconv.Atoi(value) // the choices are numbers
	switch {
	case !compat.At(m.FeatureLevel).Routine:
		return m, needsLevel(ReplicasSetting, op.Routine)
	case !slices.Contains(m.replicasSetting().Choices, value):
		return m, refuse(ReplicasSetting, "is %.40q; it must be 1, 3, 5 or 7", value)
	case copies < m.WantedCopies() && !compat.At(m.FeatureLevel).FewerReplicas:
		return m, refuse(ReplicasSetting, "are %d already, and cannot be lowered below feature level %d: update all nodes, then run ringraft cluster upgrade", m.WantedCopies(), op.FewerReplicas)
	case m.Settings.MemoryCopies != 0 && copies-m.Settings.MemoryCopies > mostCold(copies):
		return m, refuse(ReplicasSetting, "%d need at least %d copies in memory, so that each majority has one: raise %s first",
			copies, copies-mostCold(copies), MemoryCopiesSetting)
	case copies != m.WantedCopies():
		m.SplitsOnDemand = m.SplitsOnDemand || copies < m.WantedCopies()
		m.Copies = copies
		m.Ceiling = 0
		m.Epoch++
	}
	return m, nil
}

func (m Map) memoryCopiesSetting() Setting {
	value := allCopies
	if m.Settings.MemoryCopies != 0 {
		value = strconv.Itoa(m.Settings.MemoryCopies)
	}
	return Setting{
		Name:    MemoryCopiesSetting,
		Value:   value,
		Help:    "replicas of each group that hold the records in memory and not only on disk, all or a majority between 2 and 7, default all",
		Choices: []string{allCopies, "2", "3", "4", "5", "6", "7"},
	}
}

// withMemoryCopies changes only the setting. The planner then changes the roles.
func (m Map) withMemoryCopies(value string) (Map, error) {
	if value != "1" && !slices.Contains(m.memoryCopiesSetting().Choices, value) {
		return m, refuse(MemoryCopiesSetting, "is %.40q; it must be %s, or lie between 2 and %d", value, allCopies, MaxReplicas)
	}
	next := m
	next.Settings.MemoryCopies, _ = strconv.Atoi(value) // all is 0
	if next.Settings == m.Settings {
		return m, nil
	}
	if err := next.checkMemoryCopies(); err != nil {
		return m, err
	}
	if !compat.At(m.FeatureLevel).ColdReplicas {
		return m, needsLevel(MemoryCopiesSetting, op.ColdReplicas)
	}
	next.SplitsOnDemand = compat.At(m.FeatureLevel).FewerReplicas
	next.Epoch++
	return next, nil
}

func (m Map) checkMemoryCopies() error {
	return CheckMemoryCopies(m.Settings.MemoryCopies, m.WantedCopies())
}

// CheckMemoryCopies returns a [FieldError] unless groups with so many replicas can have so many copies in memory. 0 is all.
func CheckMemoryCopies(copies, replicas int) error {
	switch {
	case copies == 0:
	case copies == 1:
		return refuse(MemoryCopiesSetting, "is 1; it must be at least 2: with one copy in memory, each crash is an outage until another is loaded, and no second copy checks it")
	case copies < 0 || copies > MaxReplicas:
		return refuse(MemoryCopiesSetting, "is %d; it must lie between 2 and %d", copies, MaxReplicas)
	case replicas-copies > mostCold(replicas):
		return refuse(MemoryCopiesSetting, "is %d; %d replicas need at least %d copies in memory, so that each majority has one", copies, replicas, replicas-mostCold(replicas))
	}
	return nil
}

// wantedWarm returns how many of a group's voters the setting wants in memory.
func (s Settings) wantedWarm(voters int) int {
	if s.MemoryCopies == 0 {
		return voters
	}
	return min(max(s.MemoryCopies, voters-mostCold(voters)), voters)
}

// warmCopies returns how many warm replicas a complete group should have, beside those that it has on witnesses.
func (m Map) warmCopies(g Group) int {
	copies := m.WantedCopies()
	onDataNodes := copies
	for _, node := range g.Cold {
		if m.Nodes.IsWitness(node) {
			onDataNodes--
		}
	}
	onDataNodes = max(onDataNodes, copies-mostCold(copies)) // further witnesses have surplus replicas
	return min(m.Settings.wantedWarm(copies), onDataNodes)
}

// fewestWarmCopies returns the lowest result of warmCopies. With more data nodes than that, they do not all hold all records.
func (m Map) fewestWarmCopies() int {
	fewest := m.Settings.wantedWarm(m.WantedCopies())
	for _, g := range m.Groups {
		if len(g.Cold) > 0 {
			fewest = min(fewest, m.warmCopies(g))
		}
	}
	return fewest
}
