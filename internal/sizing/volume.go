package sizing

const (
	// logReserve covers the segments that the log allocates in advance, and the writes between two looks at the free space.
	logReserve = 96 * mib
	// volumeCopies is how often the records are on a volume: in two snapshots, and in the log between them.
	volumeCopies = 3
	// leastVolumeRoom is also the step, so that the room does not change with the bookkeeping of a file system.
	leastVolumeRoom = 4 * mib
)

// VolumeRoom returns how many logical bytes of records a node can keep on a volume, while minFree bytes stay free.
func VolumeRoom(size, minFree int64) int64 {
	room := (size - minFree - logReserve) / volumeCopies
	return max(room/leastVolumeRoom, 1) * leastVolumeRoom
}
