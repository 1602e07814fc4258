package server

// This file has what a node needs if its data directory is in memory, as in a tmpfs. See sizing.Shares.WithFiles.

// fileBound returns storage.Config.MaxBytes. It is 0 if the file system is the tighter bound.
func (c *Config) fileBound() int64 {
	files := c.shares().Files
	if files == c.memoryVolume {
		return 0
	}
	return files
}

func (n *Node) warnOfFilesInMemory() {
	shares := n.cfg.shares()
	switch {
	case n.cfg.memoryVolume == 0:
	case shares.Total == 0:
		n.log.Warn("the data directory is in memory, where its files take about three times as much as the keys; set --memory to cover them, or move --data to a disk")
	default:
		n.log.Warn("the data directory is in memory, so its files take a part of --memory, and fewer keys fit; move --data to a disk for more", "bytes", shares.Files)
	}
}
