// Command mutants proves that the tests find faults. It plants each of [faults] in a build of
// its own and runs the nets that must catch it, a few tests each. The product's files stay as
// they are: go build -overlay takes changed copies in their place.
//
// A net catches a fault if one of its tests fails; a build that fails, or tests that
// run out of time before one does, catch nothing. A fault counts as caught if all its
// nets have caught it.
//
// It prints a line for each fault, then "N planted, N caught", and exits with 1 unless
// these are equal. Arguments are the names of the faults to plant; without any, it
// plants all. The tests must pass while nothing is planted: it looks first.
package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"
)

// budget is the most that the tests of one fault may take, their build included.
const budget = 5 * time.Minute

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	chosen, err := choose(os.Args[1:])
	if err == nil {
		err = withScratch(func(dir string) error { return check(ctx, dir, chosen) })
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// withScratch calls do with a directory for temporary files of its own: tests that fail
// leave pictures.
func withScratch(do func(dir string) error) error {
	dir, err := os.MkdirTemp("", "ringraft-mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.Setenv("TMPDIR", dir); err != nil {
		return err
	}
	return do(dir)
}

// choose returns the faults of these names, all without any.
func choose(names []string) ([]fault, error) {
	if len(names) == 0 {
		return faults, nil
	}
	var chosen []fault
	for _, name := range names {
		i := slices.IndexFunc(faults, func(f fault) bool { return f.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no fault %q", name)
		}
		chosen = append(chosen, faults[i])
	}
	return chosen, nil
}

// check plants one fault after the other in the module of the working directory. dir is for
// changed files.
func check(ctx context.Context, dir string, chosen []fault) error {
	began := time.Now()
	source, err := readTree(".")
	if err != nil {
		return err
	}
	skipped, err := passWithout(ctx, source, chosen)
	if err != nil {
		return err
	}
	fmt.Printf("nothing planted: the tests pass  %s\n", seconds(began))
	planted, caught := 0, 0
	for _, f := range chosen {
		if name, ok := f.needs(skipped); ok {
			fmt.Printf("%-18s not planted: %s is skipped here\n", f.name, name)
			continue
		}
		planted++
		began := time.Now()
		verdict, ok := try(ctx, source, dir, f)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if ok {
			caught++
		}
		fmt.Printf("%-18s %s  %s\n", f.name, verdict, seconds(began))
	}
	fmt.Printf("%d planted, %d caught\n", planted, caught)
	if caught < planted {
		return fmt.Errorf("%d faults passed the tests", planted-caught)
	}
	return nil
}

func seconds(since time.Time) string { return fmt.Sprintf("(%.0f s)", time.Since(since).Seconds()) }

// passWithout runs all tests of the faults in a build without any. It returns those
// that are skipped here.
func passWithout(ctx context.Context, source tree, chosen []fault) (skipped map[string]bool, err error) {
	byTags := map[string]net{}
	for _, f := range chosen {
		byTags[f.tags] = append(byTags[f.tags], slices.Concat(f.nets...)...)
	}
	skipped = map[string]bool{}
	for tags, all := range byTags {
		names, err := passInBuild(ctx, source, all, tags)
		if err != nil {
			return nil, err
		}
		maps.Copy(skipped, names)
	}
	return skipped, nil
}

// passInBuild is passWithout for the tests of one set of build tags.
func passInBuild(ctx context.Context, source tree, all net, tags string) (skipped map[string]bool, err error) {
	o, err := run(ctx, source, all, "-tags="+tags, 1, allPatience)
	switch {
	case err != nil:
		return nil, err
	case len(o.failed) > 0:
		return nil, fmt.Errorf("%s fails while nothing is planted", o.failed[0])
	}
	for _, name := range all {
		if !o.skipped[name] && !o.passed[name] {
			return nil, fmt.Errorf("%s does not pass while nothing is planted", name)
		}
	}
	return o.skipped, nil
}

// try plants f. The verdict names a test that failed in each net, or why one caught
// nothing.
func try(ctx context.Context, source tree, dir string, f fault) (verdict string, caught bool) {
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	overlay, err := source.overlay(f, dir)
	if err != nil {
		return "NOT PLANTED: " + err.Error(), false
	}
	var by []string
	for _, n := range f.nets {
		o, err := run(ctx, source, n, overlay+" -tags="+f.tags, tries, patience)
		switch {
		case err != nil:
			return "NOT CAUGHT: " + err.Error(), false
		case len(o.failed) == 0:
			return fmt.Sprintf("NOT CAUGHT by %v", n), false
		}
		by = append(by, o.failed[0])
	}
	return "caught by " + strings.Join(by, ", "), true
}
