package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFiguresAreDrawnFromTheirFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "below", "bench.json")
	if err := measured().write(path); err != nil {
		t.Fatal(err)
	}
	if err := drawAll(path, dir); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.svg"))
	if err != nil || len(files) != 1 || filepath.Base(files[0]) != "writes.svg" {
		t.Fatalf("%q are drawn, %v; want what was measured", files, err)
	}
	svg, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	for d := xml.NewDecoder(strings.NewReader(string(svg))); ; {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("the drawing is no XML: %v", err)
		}
	}
	for _, want := range []string{"60,000", "10,000", "64 clients", ">etcd<", ">ringraft<"} {
		if !strings.Contains(string(svg), want) {
			t.Errorf("%s is missing in\n%s", want, svg)
		}
	}
	if err := os.WriteFile(path, []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := drawAll(path, dir); err == nil {
		t.Error("nonsense is drawn")
	}
}

func TestCeilingIsRound(t *testing.T) {
	t.Parallel()
	for x, want := range map[float64]float64{0.7: 0.75, 1: 1, 1.1: 1.5, 43_000: 50_000, 76: 100} {
		if got := ceiling(x); got != want {
			t.Errorf("ceiling of %v is %v, want %v", x, got, want)
		}
	}
}

func TestOverviewHasTheFastestFirst(t *testing.T) {
	t.Parallel()
	of := func(system, unit string, value float64) *figure {
		return &figure{Row: rowWrites, Case: overviewCase, System: system, Unit: unit, Median: value}
	}
	svg := overview(&tally{Figures: []*figure{of(etcd, opsPerS, 100), of(ringraft, opsPerS, 1500), of(ringraft, p99, 3.9)}})
	ours, theirs := strings.Index(svg, ">Ringraft<"), strings.Index(svg, ">etcd<")
	if ours < 0 || theirs < ours || !strings.Contains(svg, "1,500") || !strings.Contains(svg, "p99 3.9 ms") {
		t.Errorf("the chart is\n%s", svg)
	}
	if svg := overview(&tally{Figures: []*figure{of(ringraft, opsPerS, 1500)}}); svg != "" {
		t.Errorf("one system alone is drawn:\n%s", svg)
	}
}
