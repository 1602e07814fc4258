package portrange

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/placement"
)

func TestAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"a-b:7000": "a-b:7000", "a:http-alt": "a:http-alt", "a:7-7": "a:7", "[::1]:7-8": "[::1]:7 [::1]:8", ":65534-65535": ":65534 :65535",
		"a:8-7": "", "a:0-3": "", "a:7-": "", "a:7-8-9": "", "a:65535-65536": "", "a:1-1025": "",
	} {
		addresses, err := Addresses(text)
		if got := strings.Join(addresses, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
}

func mapWith(groups ...uint64) *placement.Map {
	m := new(placement.Map)
	for _, id := range groups {
		m.Groups = append(m.Groups, placement.Group{ID: id, Replicas: []placement.Replica{{Node: "n1"}}})
	}
	return m
}

func TestReplicasKeepTheirPortsOverRestarts(t *testing.T) {
	var saved Table
	save := func(table Table) error {
		saved = table
		return nil
	}
	for _, step := range []struct {
		name    string
		ports   int
		groups  []uint64
		want    string
		missing int
	}{
		{"the start", 3, []uint64{4, 6}, "[0 1]", 0},
		{"an unused port comes first", 3, []uint64{2, 6}, "[2 1]", 0},
		{"a free port", 3, []uint64{1, 2, 6}, "[0 2 1]", 0},
		{"too few ports", 3, []uint64{1, 2, 3, 6}, "[0 2 2 1]", 1},
		{"a larger range", 5, []uint64{1, 2, 3, 6}, "[0 2 3 1]", 0},
		{"a smaller range", 2, []uint64{3, 6}, "[0 1]", 0},
	} {
		var log strings.Builder
		a := NewAssigner(step.ports, saved, save, slog.New(slog.NewTextHandler(&log, nil)))
		a.Follow(mapWith(step.groups...), "n1")
		a.Follow(mapWith(step.groups...), "n1")
		var indexes []int
		for _, group := range step.groups {
			indexes = append(indexes, a.Table().IndexOf(group))
		}
		if fmt.Sprint(indexes) != step.want || a.Missing() != step.missing || strings.Count(log.String(), "too small") != step.missing {
			t.Errorf("%s: %v with %d missing, want %s with %d\n%s", step.name, indexes, a.Missing(), step.want, step.missing, &log)
		}
	}
}

func TestAFailedSaveIsRepeated(t *testing.T) {
	results := []error{errors.New("the disk is full"), nil}
	saves := 0
	save := func(Table) error {
		saves++
		return results[saves-1]
	}
	a := NewAssigner(2, nil, save, slog.New(slog.DiscardHandler))
	for range 3 {
		a.Follow(mapWith(7), "n1")
	}
	if saves != 2 || !slices.Equal(a.Table(), Table{7, 0}) {
		t.Errorf("%d saves of %v, want 2 of [7 0]", saves, a.Table())
	}
}
