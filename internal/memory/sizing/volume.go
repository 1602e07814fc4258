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

// mostFileReserve is what a data directory needs beside the copies of the records, with the usual --min-free.
const mostFileReserve = 64*mib + logReserve

// WithFiles returns the shares of a node whose data directory is on a file system in memory, of so many bytes. Linux charges these files to
// the process's cgroup, and cannot drop them. So the records leave room for their copies there. A size of 0 changes nothing.
func (s Shares) WithFiles(volume int64) Shares {
	reserve := min(s.Records/8, mostFileReserve)
	records := (s.Records - reserve) / (1 + volumeCopies)
	s.Files = min(s.Records-records, volume)
	s.Records -= s.Files
	return s
}
