package sizing

import (
	"testing"
	"testing/fstest"
)

func TestFreeIsTheLeastOfMachineAndCgroups(t *testing.T) {
	const machine = "MemTotal: 9000 kB\nMemAvailable: 5000 kB\n"
	for name, test := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"no cgroup": {map[string]string{"proc/meminfo": machine}, 5000 << 10},
		"version 2, where cached files are free": {map[string]string{
			"proc/meminfo": machine, "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "1000\n",
			"sys/fs/cgroup/memory.current": "900\n", "sys/fs/cgroup/memory.stat": "anon 500\nshmem 100\ninactive_file 200\nactive_file 100\n",
		}, 400},
		"a fuller parent": {map[string]string{
			"proc/meminfo": machine, "proc/self/cgroup": "0::/pod/a\n", "sys/fs/cgroup/pod/a/memory.max": "max\n",
			"sys/fs/cgroup/pod/memory.max": "1000\n", "sys/fs/cgroup/pod/memory.current": "1100\n",
		}, 0},
		"version 1": {map[string]string{
			"proc/meminfo": machine, "proc/self/cgroup": "4:memory:/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "1000\n",
			"sys/fs/cgroup/memory/memory.usage_in_bytes": "900\n", "sys/fs/cgroup/memory/memory.stat": "inactive_file 1\ntotal_inactive_file 200\n",
		}, 300},
	} {
		root := fstest.MapFS{}
		for path, text := range test.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got, known := Free(root); got != test.want || !known {
			t.Errorf("%s: got %d, %t; want %d", name, got, known, test.want)
		}
	}
	if _, known := Free(fstest.MapFS{}); known {
		t.Error("the free memory is known without /proc")
	}
}
