package main

import (
	"encoding/json"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

type key struct{ row, name, system, unit string }

// figure is what was read of one thing, in all runs.
type figure struct {
	Row    string    `json:"row"`
	Case   string    `json:"case"`
	System string    `json:"system"`
	Unit   string    `json:"unit"`
	Values []float64 `json:"values"`
	Median float64   `json:"median"`
	Min    float64   `json:"min"`
	Max    float64   `json:"max"`
	// Idle and Steal are how busy the machine was when each value was read, in percent of
	// its processors' time; none where that cannot be seen.
	Idle  []float64 `json:"idle,omitempty"`
	Steal []float64 `json:"steal,omitempty"`
}

func (f *figure) key() key { return key{f.Row, f.Case, f.System, f.Unit} }

// tally is all that was measured, and the JSON that is written.
type tally struct {
	Started time.Time `json:"started"`
	Machine machine   `json:"machine"`
	// Versions are the systems' own, by their names.
	Versions map[string]string `json:"versions"`
	Runs     int               `json:"runs"`
	Seconds  float64           `json:"seconds"`            // of one load
	DelayMS  float64           `json:"delay_ms,omitempty"` // between nodes, there and back
	Figures  []*figure         `json:"figures"`
	// Skipped says what could not be measured here, and why.
	Skipped []string `json:"skipped,omitempty"`
}

type machine struct {
	System string `json:"system"`
	Arch   string `json:"arch"`
	Kernel string `json:"kernel,omitempty"`
	CPU    string `json:"cpu,omitempty"`
	Cores  int    `json:"cores"`
	Go     string `json:"go"`
}

func newTally(o options) *tally {
	return &tally{Started: time.Now().UTC().Truncate(time.Second), Machine: thisMachine(), Runs: o.runs, Seconds: o.duration.Seconds(), DelayMS: 1000 * o.delay.Seconds()}
}

func thisMachine() machine {
	m := machine{System: runtime.GOOS, Arch: runtime.GOARCH, Cores: runtime.NumCPU(), Go: runtime.Version()}
	if out, err := exec.Command("uname", "-r").Output(); err == nil {
		m.Kernel = strings.TrimSpace(string(out))
	}
	cpus, _ := os.ReadFile("/proc/cpuinfo") // where it is missing, so is the name
	for line := range strings.Lines(string(cpus)) {
		if name, ok := strings.CutPrefix(line, "model name"); ok {
			m.CPU = strings.Trim(name, "\t :\n")
			break
		}
	}
	return m
}

// add counts a reading, and sums up anew.
func (t *tally) add(s scenario, name string, r reading) {
	f := t.figure(key{s.row, name, s.system, r.unit})
	if f == nil {
		f = &figure{Row: s.row, Case: name, System: s.system, Unit: r.unit}
		t.Figures = append(t.Figures, f)
	}
	f.Values = append(f.Values, math.Round(r.value*1000)/1000)
	if r.busy != nil {
		f.Idle = append(f.Idle, math.Round(10*r.busy.idle)/10)
		f.Steal = append(f.Steal, math.Round(10*r.busy.steal)/10)
	}
	f.Min, f.Max, f.Median = slices.Min(f.Values), slices.Max(f.Values), median(f.Values)
}

// skip notes what could not be measured, once.
func (t *tally) skip(what string) {
	if !slices.Contains(t.Skipped, what) {
		t.Skipped = append(t.Skipped, what)
	}
}

// median returns the middle of the values in their order, or the mean of the two in the middle.
func median(values []float64) float64 {
	sorted, n := slices.Sorted(slices.Values(values)), len(values)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

func (t *tally) figure(k key) *figure {
	for _, f := range t.Figures {
		if f.key() == k {
			return f
		}
	}
	return nil
}

func (t *tally) write(path string) error {
	b, err := json.MarshalIndent(t, "", "\t")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o644)
}

// ratios divides the values of one of Ringraft's modes by those of a peer, run by run. If their numbers differ, it divides the medians.
func (t *tally) ratios(mode string, peer *figure) (list []float64) {
	ours := t.figure(key{peer.Row, peer.Case, mode, peer.Unit})
	peerMode, isOld := modeOf(peer.System)
	switch {
	case ours == nil || peer.System == ringraft || peer.System == standalone || peer.Min <= 0:
		return nil
	case isOld && peerMode != mode:
		return nil
	case len(ours.Values) != len(peer.Values):
		return []float64{ours.Median / peer.Median}
	}
	for run, value := range ours.Values {
		list = append(list, value/peer.Values[run])
	}
	return list
}
