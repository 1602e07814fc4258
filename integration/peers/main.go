// Peers measures Ringraft, and the systems that people would use in its place, side by
// side on one machine. It builds them, starts them one after another on free ports in
// directories of its own, puts the same load on each, and prints Markdown tables.
//
// It is a module of its own, so that what the others are made of never comes near the
// product's go.mod, and it knows Ringraft only by its command line:
//
//	rows.go     what is measured, and of whom; a file for each row
//	cluster.go  a system that runs, and the load on it; a file for each system
//	process.go  its processes; lab.go removes them and their files
//	delay.go    the delay between nodes; relay_linux.go adds it
//	install.go  finds or installs Redis and Valkey
//	tally.go    the figures and their ratios; markdown.go prints them, plot.go draws them
//	cpu.go      CPU time per operation; busy.go how busy the machine was meanwhile
//	nodejs.go   runs the loads in JavaScript: ioredis.js and bullmq.js
//	load/       the load on etcd, NATS and Asynq, a process of its own
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

type options struct {
	systems, rows []string
	cases         *regexp.Regexp
	runs, kills   int
	restarts      int           // in each run
	entries       int           // scales the rows with much data
	duration      time.Duration // of one load
	delay         time.Duration // between nodes, there and back
	largeGB       float64       // of keys and values on each node, in the row large
	largeTime     time.Duration // of that row's run
	ringraft      string        // path of the program
	old           string        // an earlier program or checkout, or ""
	module        string        // directory of this module
	dir           string        // where the lab is
	out           string        // path of the JSON
	profiles      string        // directory for CPU profiles, or ""
	plot, plots   string        // paths: JSON to draw, directory of the drawings
}

func parse(args []string) (options, error) {
	var o options
	var systems, rows, cases string
	f := flag.NewFlagSet("peers", flag.ContinueOnError)
	f.StringVar(&systems, "systems", strings.Join(systemNames(), ","), "`LIST` of the systems to measure")
	f.StringVar(&rows, "rows", "", "`LIST` of the rows to measure (default: all): "+strings.Join(rowNames(), ", "))
	f.StringVar(&cases, "cases", "", "`PATTERN`: measure only the cases whose names match this regular expression")
	f.IntVar(&o.runs, "runs", 3, "`NUMBER` of runs, 1 to 100, of whose figures the median counts")
	f.IntVar(&o.kills, "kills", 3, "`NUMBER` of nodes that are killed or stopped in each run, 1 to 100")
	f.IntVar(&o.restarts, "restarts", 3, "`NUMBER` of restarts under load in each run, 1 to 500")
	f.IntVar(&o.entries, "entries", 1_000_000, "`NUMBER` of records, 1,000 to 100 million, that scales the rows memory, growth, restart and elastic")
	f.DurationVar(&o.duration, "time", 4*time.Second, "`TIME` of one load, 300ms to 1h")
	f.DurationVar(&o.delay, "delay", 0, "`TIME` to add to a round trip between nodes, up to 100ms (default: none, but 1ms in the row distance)")
	f.Float64Var(&o.largeGB, "large-gb", 5, "`GB` of keys and values on each node in the row large, 0.001 to 15")
	f.DurationVar(&o.largeTime, "large-time", 10*time.Minute, "`TIME` of the run in the row large, 1s to 1h")
	f.StringVar(&o.ringraft, "ringraft", "bin/ringraft", "`PATH` of the program")
	f.StringVar(&o.old, "old", "", "`PATH` of another ringraft program or checkout, whose nodes are measured in turn with these")
	f.StringVar(&o.module, "module", "integration/peers", "`DIR` of this program's source, which the peers are built by")
	f.StringVar(&o.dir, "dir", "bench-out", "`DIR`, on a disk, for all that the systems write; it is removed")
	f.StringVar(&o.out, "out", "bench-out/bench.json", "`FILE` to write the figures to, as JSON")
	f.StringVar(&o.profiles, "profiles", "", "existing `DIR` for CPU profiles of Ringraft's leader, in rows that kill no node")
	f.StringVar(&o.plot, "plot", "", "measure nothing, and draw the figures in `FILE`")
	f.StringVar(&o.plots, "plots", "docs/plots", "`DIR` to draw to")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	var err error
	if o.systems, err = choose("systems", systems, systemNames()); err != nil {
		return o, err
	}
	if o.rows, err = choose("rows", rows, rowNames()); err != nil {
		return o, err
	}
	if o.cases, err = regexp.Compile(cases); err != nil {
		return o, fmt.Errorf("-cases: %w", err)
	}
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("there are flags only, got %q", f.Arg(0))
	case o.runs < 1 || o.runs > 100:
		return o, fmt.Errorf("-runs is %d; it must lie between 1 and 100", o.runs)
	case o.kills < 1 || o.kills > 100:
		return o, fmt.Errorf("-kills is %d; it must lie between 1 and 100", o.kills)
	case o.restarts < 1 || o.restarts > 500:
		return o, fmt.Errorf("-restarts is %d; it must lie between 1 and 500", o.restarts)
	case o.entries < 1000 || o.entries > 100_000_000:
		return o, fmt.Errorf("-entries is %d; it must lie between 1000 and 100000000", o.entries)
	case o.delay < 0 || o.delay > 100*time.Millisecond:
		return o, fmt.Errorf("-delay is %v; it must lie between 0 and 100ms", o.delay)
	case o.duration < 300*time.Millisecond || o.duration > time.Hour:
		return o, fmt.Errorf("-time is %v; it must lie between 300ms and 1h", o.duration)
	case !(o.largeGB >= 0.001 && o.largeGB <= 15): // also refuses NaN
		return o, fmt.Errorf("-large-gb is %v; it must lie between 0.001 and 15", o.largeGB)
	case o.largeTime < time.Second || o.largeTime > time.Hour:
		return o, fmt.Errorf("-large-time is %v; it must lie between 1s and 1h", o.largeTime)
	}
	return o, nil
}

// choose returns the members of the list that text gives, all if it is empty.
func choose(flag, text string, known []string) ([]string, error) {
	if text == "" {
		return known, nil
	}
	chosen := strings.Split(text, ",")
	for _, name := range chosen {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("-%s has %q; there are %s", flag, name, strings.Join(known, ", "))
		}
	}
	return chosen, nil
}

func run(ctx context.Context, args []string) error {
	o, err := parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return nil
	case err != nil:
		return err
	case o.plot != "":
		return draw(o.plot, o.plots)
	}
	l, err := openLab(o)
	if err != nil {
		return err
	}
	t, err := l.measureAll(ctx)
	if ctx.Err() != nil {
		err = errors.New("interrupted") // what failed, failed for that
	}
	err = errors.Join(err, l.close())
	if len(t.Figures) > 0 { // also what was measured before a failure
		fmt.Print(t.markdown())
		err = errors.Join(err, t.write(o.out))
	}
	return err
}

// measureAll runs all that was chosen, run by run, so that what is compared is measured
// within minutes.
func (l *lab) measureAll(ctx context.Context) (*tally, error) {
	t := newTally(l.options)
	var chosen []scenario
	for _, s := range scenarios() {
		s.cases = slices.DeleteFunc(s.cases, func(m measure) bool { return !l.cases.MatchString(m.name) })
		if slices.Contains(l.rows, s.row) && slices.Contains(l.systems, s.system) && len(s.cases) > 0 {
			chosen = append(chosen, s)
		}
	}
	if len(chosen) == 0 {
		return t, fmt.Errorf("none of the rows %s has a measure of %s", strings.Join(l.rows, ", "), strings.Join(l.systems, ", "))
	}
	if err := l.build(ctx, chosen); err != nil {
		return t, err
	}
	if l.old != "" {
		if err := l.findOld(ctx); err != nil {
			return t, err
		}
		chosen = withOld(chosen)
	}
	var err error
	if t.Versions, err = l.versions(ctx); err != nil {
		return t, err
	}
	var failed error
	for n := 1; n <= l.runs; n++ {
		for _, s := range chosen {
			if ctx.Err() != nil || n > 1 && startsOnce(s.row) {
				continue
			}
			fmt.Fprintf(os.Stderr, "%v: run %d of %d: %s, %s\n", time.Since(t.Started).Round(time.Second), n, l.runs, s.row, s.system)
			err := l.measure(ctx, s, t)
			if missing, ok := errors.AsType[skipped](err); ok {
				t.skip(fmt.Sprintf("%s, %s: %v", s.row, s.system, missing))
			} else if err != nil { // the other rows are still worth their time
				failed = errors.Join(failed, fmt.Errorf("%s of %s: %w", s.row, s.system, err))
			}
		}
	}
	return t, failed
}

// measure starts the scenario's system, measures its cases and stops it.
func (l *lab) measure(ctx context.Context, s scenario, t *tally) error {
	if l.delay > 0 && !s.takesDelay() {
		return skipped{"it cannot run with a delay"}
	}
	if needsQuietDisk(s.row) {
		err := l.awaitQuietDisk(ctx)
		if err != nil {
			return err
		}
	}
	l.system, l.isOld = modeOf(s.system)
	l.roundTrip = s.roundTrip(l.delay)
	c, err := s.start(ctx, l)
	defer l.clear()
	if err != nil {
		return fmt.Errorf("starting: %w", err)
	}
	for _, m := range s.cases {
		readings, err := m.read(ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		for _, r := range readings {
			t.add(s, m.name, r)
		}
	}
	return nil
}
