package sizing

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestAvailableIsTheLowestLimit(t *testing.T) {
	t.Parallel()
	const gib = "1073741824\n"
	for name, c := range map[string]struct {
		cgroup, file, text string
		want               int64
	}{
		"no cgroup":            {"", "none", "", 6144},
		"no limit":             {"0::/\n", "memory.max", "max\n", 6144},
		"container":            {"0::/\n", "memory.max", gib, 1024},
		"slice of a service":   {"0::/a.slice/b.service\n", "a.slice/memory.high", gib, 1024},
		"another service":      {"0::/a\n", "b/memory.max", gib, 6144},
		"version 1, container": {"5:cpu:/\n4:memory:/docker/1\n", "memory/memory.limit_in_bytes", gib, 1024},
		"version 1, no limit":  {"4:memory:/\n", "memory/memory.limit_in_bytes", "9223372036854771712", 6144},
	} {
		got := Available(fstest.MapFS{
			"proc/meminfo":            {Data: []byte("MemTotal:        8388700 kB\nMemFree: 1 kB\n")},
			"proc/self/cgroup":        {Data: []byte(c.cgroup)},
			"sys/fs/cgroup/" + c.file: {Data: []byte(c.text)},
		})
		if got != c.want*mib {
			t.Errorf("%s: %d bytes, want %d MiB", name, got, c.want)
		}
	}
}

func TestLimitOfAHiddenParentCgroupCounts(t *testing.T) {
	t.Parallel()
	const none, oneGiB, twoGiB = "9223372036854771712", "1073741824", "2147483648"
	for name, c := range map[string]struct {
		own, inherited string
		want           int64
	}{
		"only the parent has a limit": {none, oneGiB, 1024},
		"the parent's limit is lower": {twoGiB, oneGiB, 1024},
		"only the container has one":  {twoGiB, twoGiB, 2048},
		"neither has one":             {none, none, 6144},
		"the line is malformed":       {twoGiB, "much", 2048},
	} {
		stat := "cache 4096\nhierarchical_memory_limit " + c.inherited + "\nhierarchical_memsw_limit 8192\ntotal_cache 4096\n"
		got := Available(fstest.MapFS{
			"proc/meminfo":     {Data: []byte("MemTotal:        8388700 kB\n")},
			"proc/self/cgroup": {Data: []byte("4:memory:/pod/container\n")},
			"sys/fs/cgroup/memory/memory.limit_in_bytes": {Data: []byte(c.own + "\n")},
			"sys/fs/cgroup/memory/memory.stat":           {Data: []byte(stat)},
		})
		if got != c.want*mib {
			t.Errorf("%s: %d bytes, want %d MiB", name, got, c.want)
		}
	}
}

func TestHeapLimitLiesBetweenRecordsAndTotal(t *testing.T) {
	t.Parallel()
	for total := int64(512 * mib); total < 1<<40; total *= 2 {
		s := Divide(total, 0)
		if limit := s.HeapLimit(s.Records); limit >= total || limit < s.Records+s.Clients+s.Snapshots {
			t.Errorf("%+v: the limit is %d", s, limit)
		}
		if limit := s.HeapLimit(total); limit < total+s.Clients {
			t.Errorf("%+v: with too many records, the limit of %d leaves no room for garbage", s, limit)
		}
	}
}

// TestTheDocumentHasTheRoom of each size, which is at least its share.
func TestTheDocumentHasTheRoom(t *testing.T) {
	t.Parallel()
	doc, err := os.ReadFile("../../../docs/memory.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(doc), ",", "")
	for _, c := range []struct {
		name         string
		total, least int64 // MiB, and percent
	}{{"256MiB", 256, 47}, {"512MiB", 512, 52}, {"1GiB", 1 << 10, 66}, {"3GiB", 3 << 10, 72}, {"8GiB", 8 << 10, 81}, {"32GiB", 32 << 10, 86}} {
		room := Divide(c.total*mib, 0).UsualRoom(1016)
		share := 100 * room / (c.total * mib)
		row := fmt.Sprintf("| %s | %d MiB | %d %% | %d |", c.name, room/mib, share, room/1080/1000*1000)
		if share < c.least || !strings.Contains(text, row) {
			t.Errorf("want %d %% at least, and this row in docs/memory.md: %s", c.least, row)
		}
	}
}

func TestAWitnessHasNoRoomForRecords(t *testing.T) {
	node := Divide(256*mib, 0)
	witness := node.ForWitness()
	if witness.Room() != 0 || witness.LogIndex <= node.LogIndex || witness.HeapLimit(0) > node.Ceiling() {
		t.Errorf("a witness has %+v, and a data node %+v", witness, node)
	}
}

// TestNoSizeHoldsLessThanInRelease14, neither of records, nor of connections beside a full cache.
func TestNoSizeHoldsLessThanInRelease14(t *testing.T) {
	t.Parallel()
	for total := int64(64 * mib); total < 1<<40; total += total / 16 {
		s := Divide(total, 0)
		released := max(total-s.Clients-s.Snapshots-min(total/8*3, 160*mib+total/16), total/8)
		if s.Records < released {
			t.Errorf("%d MiB: %d bytes for records, want %d or more", total/mib, s.Records, released)
		}
		ceiling := max(total-total/32-96*mib, total/2)
		full := RecordUse{Held: s.Records, Groups: []GroupUse{{Committed: s.Records}}}
		toOpen, _ := s.ForConnections(full)
		if want := max(ceiling-released-s.Clients, 8*mib) / 2; toOpen < want-8 {
			t.Errorf("%d MiB: %d bytes for more connections, want %d", total/mib, toOpen, want)
		}
	}
}

func TestFilesInMemoryComeOutOfTheShareOfRecords(t *testing.T) {
	for _, total := range []int64{256 * mib, 1024 * mib, 65536 * mib} {
		onDisk := Divide(total, 0)
		s := onDisk.WithFiles(1 << 50)
		if s.Records+s.Files != onDisk.Records || s.Files < volumeCopies*s.Records+15*mib || s.Records < onDisk.Records/5 {
			t.Errorf("%d MiB: %+v", total/mib, s)
		}
		if s.Ceiling()+s.Files > onDisk.Ceiling() {
			t.Errorf("%d MiB: the heap may have %d bytes beside %d of files", total/mib, s.Ceiling(), s.Files)
		}
		if small := onDisk.WithFiles(10 * mib); small.Records != onDisk.Records-10*mib || onDisk.WithFiles(0) != onDisk {
			t.Errorf("%d MiB with a small volume: %+v", total/mib, small)
		}
	}
}

func TestOnlyASmallNodeGivesRecordsToItsArchive(t *testing.T) {
	for total, want := range map[int64]int64{256 * mib: 12 * mib, 272 * mib: 6 * mib, 288 * mib: 0, 8192 * mib: 0} {
		plain := Divide(total, 0)
		s := plain.WithArchive()
		if s.Archive != want || s.Records != plain.Records-want {
			t.Errorf("%d MiB: %+v; want %d bytes for the archive", total/mib, s, want)
		}
	}
}
