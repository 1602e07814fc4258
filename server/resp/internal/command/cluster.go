package command

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// The rules of the cluster port that need no view of the cluster. Clients and scripts pass the same checks.
// See docs/decisions/0107-cluster-port.md.

const (
	// NoSlot is the slot of a command without keys.
	NoSlot = keyslot.Count

	ErrCrossSlot = wire.Error("CROSSSLOT Keys in request don't hash to the same slot")
)

// ClusterRules apply to one script at a cluster port. They go with it if another node runs it.
type ClusterRules struct {
	// Strict says that the flag no-cluster counts, and that the slots of all commands are checked, not only those of the declared keys.
	Strict bool `codec:"strict,omitempty"`
	// Moved is the reply if the script tries to write. Only a replica sets it.
	Moved wire.Error `codec:"moved,omitempty"`
}

// SlotOfKey returns Redis's slot for the name of a key.
func SlotOfKey(key []byte) uint16 {
	_, name := database.Split(key)
	return keyslot.Of(name)
}

// Slot returns the slot of a command's keys or shard channels, or NoSlot.
func (q Request) Slot() (uint16, error) {
	keys := q.AppendNamedKeys(make([][]byte, 0, 8))
	if q.HasShardChannels() && !q.Has(AnySlot) {
		for channel := range q.ShardChannels.of(q.Args) {
			keys = append(keys, *channel)
		}
	}
	if len(keys) == 0 {
		return NoSlot, nil
	}
	slot := SlotOfKey(keys[0])
	for _, key := range keys[1:] {
		if SlotOfKey(key) != slot {
			return NoSlot, ErrCrossSlot
		}
	}
	return slot, nil
}

// CheckDatabase0 refuses the commands that use other databases. A database is a prefix of its keys, so these would have other slots.
func (q Request) CheckDatabase0() error {
	if q.CheckInCluster == nil {
		return nil
	}
	return q.CheckInCluster(q)
}

// RefuseInCluster is the CheckInCluster of a command that always uses two databases.
func RefuseInCluster(q Request) error {
	return wire.Error("ERR " + strings.ToUpper(q.Name) + " is not allowed in cluster mode")
}

func checkSelectInCluster(q Request) error {
	if isOtherDatabase(q.Args[0]) {
		return RefuseInCluster(q)
	}
	return nil
}

func checkCopyInCluster(q Request) error {
	if slices.ContainsFunc(q.Args[2:], isOtherDatabase) {
		return errDBIndex
	}
	return nil
}

func isOtherDatabase(arg []byte) bool {
	db, isNumber := number.ParseInteger(arg)
	return isNumber && db != 0
}

// clusterGuard applies ClusterRules to one run of a script. The zero value allows everything.
type clusterGuard struct {
	rules   *ClusterRules
	oneSlot bool   // all commands must have the same slot
	slot    uint16 // of the declared keys, or else of the first command that has one
}

func newClusterGuard(q Request, flags script.Flags) (clusterGuard, error) {
	switch {
	case q.Cluster == nil:
		return clusterGuard{}, nil
	case flags.Has("no-cluster") && q.Cluster.Strict:
		return clusterGuard{}, wire.Error("ERR Can not run script on cluster, 'no-cluster' flag is set.")
	}
	slot, err := q.Slot()
	return clusterGuard{rules: q.Cluster, oneSlot: !flags.Has("allow-cross-slot-keys"), slot: slot}, err
}

// admit returns why the script may not call a command, in the words of Redis 7.4.
func (g *clusterGuard) admit(q Request) error {
	if g.rules == nil {
		return nil
	}
	return cmp.Or(g.admitSlot(q), q.CheckDatabase0())
}

func (g *clusterGuard) admitSlot(q Request) error {
	if !g.rules.Strict {
		return nil
	}
	slot, err := q.Slot()
	switch {
	case err != nil:
		return wire.Error("ERR Command '" + q.Name + "' in script attempted to access keys that don't hash to the same slot")
	case g.slot == NoSlot:
		g.slot = slot
	case g.oneSlot && slot != NoSlot && slot != g.slot:
		return wire.Error("ERR Script attempted to access keys that do not hash to the same slot")
	}
	return nil
}

// redirects reports whether the script must run at its master because of a command.
func (g *clusterGuard) redirects(cmd *Spec) bool {
	return g.rules != nil && g.rules.Moved != "" && cmd.Has(Write|MayReplicate)
}
