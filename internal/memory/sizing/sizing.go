// Package sizing finds out how much memory a node's process has, and divides it. See docs/reference/sizing.md.
package sizing

const mib = 1 << 20

// Shares divide the memory of a process. All are in bytes.
type Shares struct {
	Total     int64 // 0 if it is not known. Then only Clients is set
	Clients   int64 // for requests and answers
	Snapshots int64 // for the old versions of records that change while a snapshot is written
	Working   int64 // for the program, log entries, watches and garbage
	Feed      int64 // the part of Working for watches
	LogIndex  int64 // the part of Working for the indexes of the logs
	LogCache  int64 // the part of Working for the newest log entries
	Archive   int64 // for its uploads, as far as Working lacks that, see WithArchive
	Files     int64 // for a data directory in memory, see WithFiles
	Records   int64 // the rest
}

// Divide divides total bytes, of which clients get so many. 0 gives them their usual share.
func Divide(total, clients int64) Shares {
	if clients == 0 {
		clients = 512 * mib
		if total > 0 {
			clients = min(max(total/8, 64*mib), clients)
		}
	}
	if total <= 0 {
		return Shares{Clients: clients}
	}
	s := Shares{Total: total, Clients: clients}
	s.Snapshots = max(total/32, 8*mib)
	s.Working = working(total)
	s.Feed = min(total/32, 64*mib)
	s.LogIndex = total / 32
	s.LogCache = min(total/64, 16*mib)
	s.Records = max(total-s.Clients-s.Snapshots-s.Working, total/8)
	return s
}

// working returns the share Working. With the idle part of Clients, it holds the copies of a write of 16 MiB, from a total
// of 256 MiB on. TestNodesStayWithinTheirMemory checks that.
func working(total int64) int64 {
	ample := max(108*mib+total/16, 156*mib)
	affordable := max(total/8*3-36*mib, total/5)
	return min(ample, affordable)
}

const (
	// archiveBuffers is what a small node needs for the segments of an archive, their compression and a part of an upload.
	archiveBuffers = 12 * mib
	// leastWorking is the share Working of the smallest supported node. A write of 16 MiB needs all of it.
	leastWorking = 60 * mib
)

// WithArchive returns the shares of a node that archives. Working has room for that from a total of 288 MiB on.
func (s Shares) WithArchive() Shares {
	lacks := max(leastWorking+archiveBuffers-s.Working, 0)
	s.Archive = min(lacks, archiveBuffers, s.Records/8)
	s.Records -= s.Archive
	return s
}

// ForWitness returns the shares of a node without records. A witness keeps as long a log as a data node, so the indexes get more.
func (s Shares) ForWitness() Shares {
	s.Working += s.Records
	s.LogIndex += s.Records / 2
	s.Feed = min(s.Feed, mib)
	s.Records = 0
	return s
}

// Room returns how many logical bytes fit into Records, whatever their sizes. Size classes round a record up by at most an eighth.
// The cluster gives records what they do not need of that, see placement.Map.Bonus.
func (s Shares) Room() int64 { return s.Records / 9 * 8 }

// UsualRoom returns how many logical bytes fit with that bonus, if the sizes of keys and values vary around a mean.
func (s Shares) UsualRoom(mean int64) int64 {
	if mean <= 8<<10 {
		return s.Records / 51 * 50
	}
	return s.Records / 17 * 16 // larger size classes lie further apart
}

// Ceiling returns how much memory the Go runtime may have. The rest of Total is for the program's code, and for what is allocated
// during a collection.
func (s Shares) Ceiling() int64 {
	margin := s.Total/32 + min(36*mib+s.Total/8, 96*mib)
	return max(s.Total-margin-s.Files, (s.Total-s.Files)/2)
}

// HeapLimit returns Go's soft memory limit for a node whose records take held bytes. It is above the Ceiling only if the records are too
// many for Total, because of a max-bytes that was set by hand. Endless collections would not help then.
func (s Shares) HeapLimit(held int64) int64 {
	if s.Total == 0 {
		return held + s.Clients
	}
	wanted := held + held/4 + s.Clients + s.Snapshots + s.Working
	if held > s.Records+s.Snapshots+s.Working/2 {
		return max(s.Ceiling(), held+s.Clients+s.Working)
	}
	return min(wanted, s.Ceiling())
}
