package admin

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

func TestPlanNamesTheResourceThatBinds(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--data 1TB --value-size 1KB --rps 100k --ram 32GiB":                "memory",
		"--data 1GB --value-size 100 --rps 3M --cores 2 --ram 64GiB":        "processors",
		"--data 1GB --value-size 64KiB --rps 100k --writes 100 --ram 64GiB": "disk",
		"--data 1GB --rps 1k": "copies",
		"--data 1GB --value-size 10KB --rps 900k --writes 0 --cores 512": "network",
	} {
		var doc planDocument
		clitest.Invocation{}.Run(t, append([]string{"cluster", "plan", "-o", "json"}, strings.Fields(args)...)...).Parse(t, &doc)
		if doc.Limit != want || doc.Nodes < 3 || doc.Groups < 4 || doc.MaxBytes < 1<<20 {
			t.Errorf("%s: %+v; want %s to be the limit", args, doc, want)
		}
	}
	if o := (clitest.Invocation{}).Run(t, strings.Fields("cluster plan --nodes 50 --data 1TB --value-size 1KB --rps 100k --ram 32GiB")...); o.Code != console.ExitCondition || !strings.Contains(o.Err, "50 nodes are too few") {
		t.Errorf("50 nodes for 1 TB: %+v", o)
	}
	for args, field := range map[string]string{"--data x": "--data", "--ram 0": "--ram", "--writes 101": "--writes", "--replicas 9": "--replicas", "--rps -1": "--rps",
		"--compression-ratio 0.5": "--compression-ratio", "--compression-ratio NaN": "--compression-ratio",
		"--memory-copies 1": "each crash is an outage", "--memory-copies 0": "--memory-copies", "--memory-copies 4": "--memory-copies", "--replicas 5 --memory-copies 2": "at least 3",
	} {
		clitest.Invocation{}.Run(t, append([]string{"cluster", "plan"}, strings.Fields(args)...)...).Check(t, console.ExitUsage, "", field)
	}
}

func TestPlanTellsWhatFailuresCost(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]*failureOutlook{
		"--data 100GB --ram 32GiB":              {CopySeconds: 198, Pairs: 66, FatalPairs: 12},
		"--data 100GB --ram 32GiB --replicas 5": {CopySeconds: 99, Pairs: 190},
		"--data 100GB --ram 32GiB --replicas 1": nil,
		"--data 1GB":                            nil,
	} {
		var doc planDocument
		clitest.Invocation{}.Run(t, append([]string{"cluster", "plan", "-o", "json"}, strings.Fields(args)...)...).Parse(t, &doc)
		if !reflect.DeepEqual(doc.Failures, want) {
			t.Errorf("%s: got %v, want %v", args, doc.Failures, want)
		}
	}
}

// TestScaleDocumentHasWhatThePlanPrints for its example.
func TestScaleDocumentHasWhatThePlanPrints(t *testing.T) {
	t.Parallel()
	const args = "cluster plan --data 1TB --value-size 1KB --rps 100k --ram 32GiB"
	doc, err := os.ReadFile("../../../../docs/reference/large-clusters.md")
	if want := "$ ringraft " + args + "\n" + (clitest.Invocation{}).Run(t, strings.Fields(args)...).Out + "```"; err != nil || !strings.Contains(string(doc), want) {
		t.Errorf("docs/reference/large-clusters.md lacks this, %v:\n%s", err, want)
	}
	for ram, nodes := range map[string]string{"64GiB": "57 with 64 GiB", "128GiB": "28 with 128 GiB", "256GiB": "14 with 256 GiB"} {
		printed, _, _ := strings.Cut((clitest.Invocation{}).Run(t, append(strings.Fields(args), "--ram", ram)...).Out, " ")
		if !strings.HasPrefix(nodes, printed+" ") || !strings.Contains(string(doc), nodes) {
			t.Errorf("with %s it takes %s nodes; docs/reference/large-clusters.md should say so", ram, printed)
		}
	}
	for _, ratio := range []string{"2", "3"} {
		var three, two planDocument
		clitest.Invocation{}.Run(t, strings.Fields(args+" -o json --compression-ratio "+ratio)...).Parse(t, &three)
		clitest.Invocation{}.Run(t, strings.Fields(args+" -o json --memory-copies 2 --compression-ratio "+ratio)...).Parse(t, &two)
		if row := fmt.Sprintf("| `--compression-ratio %s` | %d | %d |", ratio, three.Nodes, two.Nodes); !strings.Contains(string(doc), row) {
			t.Errorf("docs/reference/large-clusters.md lacks %s", row)
		}
	}
}

// TestThePlannedClusterHoldsTheData from its first map on.
func TestThePlannedClusterHoldsTheData(t *testing.T) {
	t.Parallel()
	for _, l := range []load{{data: 1e12, ram: 32 << 30}, {data: 1e12, ram: 256 << 30}, {data: 1e11, ram: 16 << 30}, {data: 1e10, ram: 8 << 30},
		{data: 1e12, ram: 32 << 30, cold: 1}, {data: 1e11, ram: 16 << 30, cold: 1}, {data: 3e10, ram: 32 << 30, cold: 1},
	} {
		l.key, l.value, l.copies, l.cores, l.compression = 32, 1000, 3, 4, 1
		doc := l.plan()
		nodes := make([]placement.Node, doc.Nodes)
		for i := range nodes {
			nodes[i] = placement.Node{ID: fmt.Sprint("n", i), Room: sizing.Divide(doc.Memory, 0).Room()}
		}
		m, err := placement.New("c", nodes, doc.Groups, 3, placement.Settings{Automatic: true, MemoryCopies: int(l.copies - l.cold)})
		if err != nil {
			t.Fatal(err)
		}
		m.FeatureLevel = op.NewestFeatures
		m.Bonus = m.MostBonus() * 5 / 6 // the values lose 2 % to rounding
		if capacity, needs := m.WithLimits().Capacity(), int64(doc.Resources[0].Needs/(l.copies-l.cold)); capacity < needs {
			t.Errorf("%d nodes with %d groups hold %d bytes, want %d", doc.Nodes, doc.Groups, capacity, needs)
		}
	}
}

func TestTwoCopiesInMemoryNeedFewerNodesWithLargerDisks(t *testing.T) {
	t.Parallel()
	const args = "cluster plan --data 1TB --value-size 1KB --rps 100k --ram 32GiB"
	var three, two planDocument
	clitest.Invocation{}.Run(t, strings.Fields(args+" -o json")...).Parse(t, &three)
	clitest.Invocation{}.Run(t, strings.Fields(args+" -o json --memory-copies 2")...).Parse(t, &two)
	if three.Nodes != 116 || two.Nodes != 78 || three.Disk != 155<<30 || two.Disk != 230<<30 {
		t.Errorf("three copies: %+v\ntwo copies: %+v", three, two)
	}
	for args, want := range map[string]string{args: "--memory-copies 2. Give each 230 GiB of disk", "cluster plan --data 5GB": "--witness"} {
		if o := (clitest.Invocation{}).Run(t, strings.Fields(args+" --memory-copies 2")...); !strings.Contains(o.Out, want) {
			t.Errorf("%s: %+v, want %q", args, o, want)
		}
	}
}

func TestPlainClientsNeedMoreNodes(t *testing.T) {
	t.Parallel()
	const args = "cluster plan -o json --data 1GB --value-size 100 --rps 1M --writes 0"
	var direct, plain planDocument
	clitest.Invocation{}.Run(t, strings.Fields(args)...).Parse(t, &direct)
	clitest.Invocation{}.Run(t, strings.Fields(args+" --plain-clients")...).Parse(t, &plain)
	if direct.Nodes != 21 || !strings.Contains(direct.Advice, "--resp-cluster") {
		t.Errorf("41 µs per read: %+v", direct)
	}
	if plain.Nodes != 46 || !strings.Contains(plain.Advice, "--resp-order key") {
		t.Errorf("91 µs per read: %+v", plain)
	}
}

func TestCompressionShrinksOnlyTheStoredValues(t *testing.T) {
	t.Parallel()
	const args = "cluster plan -o json --key-size 100 --rps 1000 --writes 100 "
	var compressed, shorter planDocument
	clitest.Invocation{}.Run(t, strings.Fields(args+"--data 1300GB --value-size 1200 --compression-ratio 4")...).Parse(t, &compressed)
	clitest.Invocation{}.Run(t, strings.Fields(args+"--data 400GB --value-size 300")...).Parse(t, &shorter)
	if compressed.Nodes != shorter.Nodes || compressed.Disk != shorter.Disk {
		t.Errorf("compressed: %+v\nshorter values: %+v", compressed, shorter)
	}
	for i, r := range compressed.Resources {
		want := map[string]float64{"memory": 0, "disk": 0, "network": 1000 * 900} // clients send the plain values
		if more, same := want[r.Name]; same && r.Needs != shorter.Resources[i].Needs+more {
			t.Errorf("%s: %v, want %v more than %v", r.Name, r.Needs, more, shorter.Resources[i].Needs)
		}
	}
}

func TestThePlanCountsTheLogAndTheSnapshots(t *testing.T) {
	t.Parallel()
	l := load{key: 32, value: 1 << 20, compression: 1, rate: 1, writes: 1, copies: 3}
	_, disk, _ := l.perSecond()
	if perByte := disk / l.copies / l.stored(); perByte < 2 || perByte > 2.3 {
		t.Errorf("%.2f bytes of disk for each byte at each replica, want a little over 2", perByte)
	}
}
