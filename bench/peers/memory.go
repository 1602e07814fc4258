package main

import (
	"context"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

const memoryCase = "records of 152 B"

// startNothing is for what is measured in a process of its own.
func startNothing(_ context.Context, l *lab) (*cluster, error) { return &cluster{lab: l}, nil }

// memoryOfRecords runs the product's own benchmark of its records.
func memoryOfRecords(ctx context.Context, c *cluster) ([]reading, error) {
	ctx, cancel := context.WithTimeout(ctx, loadSlack)
	defer cancel()
	cmd := exec.CommandContext(ctx, "go", "test", "-C", c.lab.source(), "./lru", "-run", "^$",
		"-bench", "^BenchmarkFiveMillion$", "-benchtime", "1x", "-items", strconv.Itoa(c.lab.entries))
	meanwhile := watchBusy()
	out, err := outputOf("the benchmark", cmd)
	if err != nil {
		return nil, err
	}
	over, collection, err := parseMemory(string(out))
	if err != nil {
		return nil, err
	}
	b := meanwhile()
	return []reading{{bytesOver, over, b}, {collectionCPU, collection, b}, {entries, float64(c.lab.entries), b}}, nil
}

// parseMemory finds both figures in what the benchmark printed.
func parseMemory(out string) (over, collection float64, err error) {
	words := strings.Fields(out)
	for unit, value := range map[string]*float64{"B-over/item": &over, "ms-of-CPU/collection": &collection} {
		i := slices.Index(words, unit)
		if i < 1 {
			return 0, 0, skipped{"the benchmark, which needs Linux, did not print " + unit}
		}
		if *value, err = strconv.ParseFloat(words[i-1], 64); err != nil {
			return 0, 0, err
		}
	}
	return over, collection, nil
}
