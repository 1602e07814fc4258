package server

// This file checks the fields of Config that choose which replicas have their records in memory.
// See docs/decisions/0111-cold-replicas.md.

// leastWithWitness is how many nodes a witness needs in a new cluster, and how many replicas: two in memory, and its own.
const leastWithWitness = 3

func (c *Config) checkWitness() error {
	switch {
	case !c.Witness:
		return nil
	case c.MaxMemory != 0:
		return invalid("MaxMemory", c.MaxMemory, "a witness holds no keys, and sets no limit for the cluster: give it only to the data nodes")
	case len(c.Init) > 0 && len(c.Init) < leastWithWitness:
		return loneWitness()
	case len(c.Init) > 0 && c.Replicas < leastWithWitness:
		return invalid("Replicas", c.Replicas, "a witness needs at least %d replicas per group, because two must be in memory", leastWithWitness)
	}
	return nil
}

func loneWitness() error {
	return invalid("Witness", true, "a witness needs two data nodes: name all three nodes in --init, or join a cluster with --join")
}

// checkMemoryCopies makes sure that each majority has a replica in memory.
func (c *Config) checkMemoryCopies() error {
	if c.MemoryCopies == 0 || c.MemoryCopies == c.Replicas {
		return nil
	}
	least := c.Replicas/2 + 1
	if c.MemoryCopies < least || c.MemoryCopies > c.Replicas {
		return invalid("MemoryCopies", c.MemoryCopies, "with %d replicas, it must lie between %d and %d: a majority must be in memory", c.Replicas, least, c.Replicas)
	}
	return nil
}
