package processors

import (
	"math"
	"testing"
	"testing/fstest"
	"time"
)

func TestTheLoadCountsThisProcessAndItsNeighbours(t *testing.T) {
	t.Parallel()
	before := sample{at: time.Unix(100, 0), used: time.Minute, idle: time.Hour}
	for name, test := range map[string]struct {
		processors, used, idle, want float64 // seconds in ten seconds
	}{
		"idle":                         {2, 0, 20, 0},
		"half":                         {2, 10, 10, 0.5},
		"a container on a large host":  {0.5, 5, 600, 1},
		"a neighbour takes the others": {4, 10, 4, 0.9},
		"a burst beyond the quota":     {1, 12, 600, 1},
	} {
		after := sample{
			at:   before.at.Add(10 * time.Second),
			used: before.used + time.Duration(test.used)*time.Second,
			idle: before.idle + time.Duration(test.idle)*time.Second,
		}
		if got := loadBetween(before, after, test.processors); math.Abs(got-test.want) > 1e-9 {
			t.Errorf("%s: the load is %v, want %v", name, got, test.want)
		}
	}
}

func TestTheLimitIsTheLowestQuota(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		files map[string]string
		want  float64
	}{
		"no cgroups": {nil, 4},
		"no limit":   {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/cpu.max": "max 100000\n"}, 4},
		"a parent's": {map[string]string{
			"proc/self/cgroup": "0::/pod/node\n", "sys/fs/cgroup/pod/node/cpu.max": "200000 100000\n", "sys/fs/cgroup/pod/cpu.max": "50000 100000\n",
		}, 0.5},
		"version 1": {map[string]string{
			"proc/self/cgroup": "4:cpu,cpuacct:/docker/1\n", "sys/fs/cgroup/cpu/cpu.cfs_quota_us": "150000\n", "sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
		}, 1.5},
		"version 1 without a limit": {map[string]string{
			"proc/self/cgroup": "4:cpu,cpuacct:/\n", "sys/fs/cgroup/cpu/cpu.cfs_quota_us": "-1\n", "sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
		}, 4},
	} {
		root := fstest.MapFS{}
		for file, text := range test.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := limit(root, 4); got != test.want {
			t.Errorf("%s: %v processors, want %v", name, got, test.want)
		}
	}
}
