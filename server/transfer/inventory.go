package transfer

import (
	"context"
	"hash/maphash"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/placement"
)

// Source visits keys. It can be called again, and then visits the same ones.
type Source func(visit func(Key) error) error

// Inventory is the demand of keys that are to be loaded. Only one goroutine may use it.
type Inventory struct {
	*Demand
	builder Builder
	savings *Savings
}

// NewInventory returns an empty one.
func NewInventory(placed placement.Map) *Inventory {
	return &Inventory{Demand: NewDemand(placed), builder: newBuilder(placed.Limits()), savings: NewSavings(placed)}
}

// AddKey counts a key, and returns its logical bytes without compression.
func (inv *Inventory) AddKey(k Key) int64 {
	name := k.Name()
	bytes := inv.builder.Cost(k)
	inv.Add(name, bytes)
	inv.savings.Add(name, inv.flatValue(k), 0)
	return bytes
}

// Finish takes off what compression saves. Call it once, between the last key and the first check.
func (inv *Inventory) Finish() { inv.savings.Deduct(inv.Demand) }

// flatValue returns nil unless k is a string that is stored in one piece.
func (inv *Inventory) flatValue(k Key) []byte {
	if k.Type != rdb.String || inv.builder.getsPages(k) {
		return nil
	}
	return k.Value
}

// cost returns about how many bytes of a key a finished inventory has.
func (inv *Inventory) cost(k Key) int64 {
	return inv.builder.Cost(k) - inv.savings.of(k.Name(), inv.flatValue(k))
}

// CheckMerge returns a shortage if the counted keys do not fit beside those of the cluster. source has the keys that the load
// overwrites or deletes. It is read only if the counted keys need their room.
func (inv *Inventory) CheckMerge(ctx context.Context, c *client.Client, source Source) error {
	nodes, err := direct.Of(c).Status(ctx)
	if err != nil {
		return err
	}
	used, err := UsageOf(*inv.placed, nodes)
	if err != nil {
		return err
	}
	inv.savings.DeductForDictionaries(inv.Demand, used)
	if inv.Check(used, false) == nil {
		return nil
	}
	finder := overwrites{inventory: inv, client: c, seed: maphash.MakeSeed(), earlier: map[uint64]int64{}, unasked: map[uint64][][]byte{}}
	if err := finder.subtractAll(ctx, source); err != nil {
		return err
	}
	return inv.Check(used, false)
}

// rememberedKeys bounds the memory for finding keys that a source has twice. Further ones count each time.
const rememberedKeys = 2 << 20

// overwrites takes off an inventory what its keys replace: stored keys, and earlier ones of the same source.
type overwrites struct {
	inventory *Inventory
	client    *client.Client
	seed      maphash.Seed
	earlier   map[uint64]int64    // logical bytes, by the hash of the key
	unasked   map[uint64][][]byte // keys, by group
}

func (o *overwrites) subtractAll(ctx context.Context, source Source) error {
	if err := source(func(k Key) error { return o.subtract(ctx, k) }); err != nil {
		return err
	}
	for group := range o.unasked {
		if err := o.subtractStored(ctx, group); err != nil {
			return err
		}
	}
	return nil
}

func (o *overwrites) subtract(ctx context.Context, k Key) error {
	name := k.Name()
	id := maphash.Bytes(o.seed, name)
	bytes, repeated := o.earlier[id]
	if repeated && k.From == 0 {
		o.inventory.Add(name, -bytes)
		bytes = 0
	}
	if repeated || len(o.earlier) < rememberedKeys {
		o.earlier[id] = bytes + o.inventory.cost(k)
	}
	if repeated || k.From > 0 {
		return nil
	}
	placed := o.inventory.placed
	group := placed.GroupOf(placed.SlotOf(name))
	o.unasked[group] = append(o.unasked[group], append([]byte(nil), name...))
	if len(o.unasked[group]) < op.MaxTxnOps {
		return nil
	}
	return o.subtractStored(ctx, group)
}

func (o *overwrites) subtractStored(ctx context.Context, group uint64) error {
	keys := o.unasked[group]
	o.unasked[group] = nil
	sizes, err := storedSizes(ctx, o.client, keys)
	for i, size := range sizes {
		o.inventory.Add(keys[i], -size)
	}
	return err
}

// storedSizes returns the logical bytes of keys in one group, or a little less. A missing key has 0.
func storedSizes(ctx context.Context, c *client.Client, keys [][]byte) ([]int64, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	var stats []op.Op
	for _, key := range keys {
		stats = append(stats, op.Stat{Key: key})
	}
	res, err := direct.Of(c).Ask(ctx, txnop.Txn{Then: stats}, client.Fresh)
	if err != nil {
		return nil, err
	}
	sizes := make([]int64, len(keys))
	for i, stat := range res.Results {
		if stat.Found {
			sizes[i] = lru.Cost(len(keys[i]), 0) + op.Stat{}.StoredBytes(&stat)
		}
	}
	return sizes, nil
}
