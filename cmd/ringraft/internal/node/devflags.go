package node

import (
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/placement"
)

// Some flags of dev only shape a new cluster. This file refuses those that the cluster in --data contradicts.

func checkStoredCluster(flags *cli.Context, dir string) error {
	stored := storedMap(filepath.Join(dir, "n1"))
	if stored.Epoch == 0 {
		return nil
	}
	for _, flag := range contradictedFlags(flags, stored) {
		if flags.IsSet(flag) {
			return console.Usagef("--%s applies only to a new cluster, and --data %s holds another one: choose another directory, or leave the flag out", flag, dir)
		}
	}
	return nil
}

// contradictedFlags also returns flags that were not given.
func contradictedFlags(flags *cli.Context, stored placement.Map) (names []string) {
	copies := min(stored.WantedCopies(), len(stored.Nodes))
	inMemory := stored.Settings.MemoryCopies
	hasChoiceOfLeaders := len(stored.Groups) > 1 && copies > 1 && copies == len(stored.Nodes)
	slots := flags.String("slots")
	for name, differs := range map[string]bool{
		"cache":            flags.Bool("cache") && !stored.Settings.ResetsGroups,
		"groups":           flags.Int("groups") > len(stored.Groups), // splits can have added some
		"replicas":         min(flags.Int("replicas"), len(stored.Nodes)) != copies,
		"memory-copies":    flags.Int("memory-copies") != inMemory && (inMemory != 0 || flags.Int("memory-copies") < copies),
		"slots":            slots != "compatible" && slots != stored.Hash.String(),
		"leader-placement": hasChoiceOfLeaders && (flags.String("leader-placement") == "together") != leadsTogether(stored),
	} {
		if differs {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func leadsTogether(m placement.Map) bool {
	first := m.Groups[0].Replicas[0].Node
	return !slices.ContainsFunc(m.Groups, func(g placement.Group) bool { return g.Replicas[0].Node != first })
}
