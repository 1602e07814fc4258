package placement

import (
	"cmp"
	"slices"
	"strconv"
)

// ReplicasSetting is the name of the setting for [Map.Copies].
const ReplicasSetting = "replicas"

// ListSettings returns all that [Map.WithSetting] changes: the [Settings], the number of replicas, and the [Archive].
func (m Map) ListSettings() []Setting {
	return slices.Concat(m.Settings.List(), []Setting{m.replicasSetting()}, m.Archive.List())
}

func (m Map) replicasSetting() Setting {
	return Setting{
		Name:    ReplicasSetting,
		Value:   strconv.Itoa(cmp.Or(m.WantedCopies(), 3)),
		Help:    "replicas of each group, which can only be raised, 1 or 3 or 5 or 7, default 3",
		Choices: []string{"1", "3", "5", "7"},
	}
}

// withCopies raises the number of replicas. Groups get them as far as there are nodes.
func (m Map) withCopies(value string) (Map, error) {
	copies, _ := strconv.Atoi(value) // the choices are numbers
	switch {
	case m.FeatureLevel < sharesLevel:
		return m, refuse(ReplicasSetting, "needs feature level %d: update all nodes, then run ringraft cluster upgrade", sharesLevel)
	case !slices.Contains(m.replicasSetting().Choices, value):
		return m, refuse(ReplicasSetting, "is %.40q; it must be 1, 3, 5 or 7", value)
	case copies < m.WantedCopies():
		return m, refuse(ReplicasSetting, "are %d already, and cannot be lowered; to get fewer, restore a backup into a new cluster", m.WantedCopies())
	case copies > m.WantedCopies():
		m.Copies = copies
		m.Epoch++
	}
	return m, nil
}
