package requests

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// sampleFiles have the syntax that their first lines explain.
var sampleFiles = []string{"../sim/redis/testdata/redis_samples.txt", "testdata/samples.txt"}

const (
	sampleScript  = "return redis.call('GET', KEYS[1])"
	sampleLibrary = "#!lua name=sample\nredis.register_function{function_name='read', flags={'no-writes'}, callback=function(KEYS) " + sampleScript + " end}"
)

// sample is one or more commands, with the names of kinds in place of keys.
type sample struct {
	name      string
	commands  []command
	described []description // one for each command
	mayFail   bool
	pinned    string // the scene and the form of a trial that each seed runs, or ""
}

var (
	sampleLine = regexp.MustCompile(`^(?:(\S+/\S+): )?(\? )?([^#].*)$`)
	sampleWord = regexp.MustCompile("`[^`]*`|\\S+")
	nonName    = regexp.MustCompile(`[^A-Za-z0-9-]+`)
)

// readSamples fails unless each command of the table has a sample.
func readSamples(commands table) (samples []sample, err error) {
	for _, path := range sampleFiles {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for line := range strings.SplitSeq(string(text), "\n") {
			if match := sampleLine.FindStringSubmatch(line); match != nil {
				s := parseSample(match[3], commands)
				s.pinned = match[1]
				s.mayFail = match[2] != ""
				samples = append(samples, s)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		isSampled := slices.ContainsFunc(samples, func(s sample) bool { return s.uses(name) })
		if !isSampled && !commands[name].isFamily && !strings.HasSuffix(name, "|help") {
			err = errors.Join(err, fmt.Errorf("add a sample of %s to %s", name, sampleFiles[0]))
		}
	}
	return samples, err
}

func parseSample(text string, commands table) sample {
	text = strings.ReplaceAll(text, "BLOCK 1000", "BLOCK 1") // a repeated read finds nothing new
	s := sample{name: strings.Trim(fmt.Sprintf("%.50s", nonName.ReplaceAllString(text, "_")), "_")}
	for part := range strings.SplitSeq(text, " ; ") {
		var c command
		for _, word := range sampleWord.FindAllString(part, -1) {
			c = append(c, strings.Trim(word, "`"))
		}
		s.commands = append(s.commands, c)
		s.described = append(s.described, commands.describe(c))
	}
	return s
}

// uses reports whether the sample has one of these commands.
func (s sample) uses(names string) bool {
	return slices.ContainsFunc(s.described, func(d description) bool { return d.isOneOf(names) })
}

// has reports whether one of its commands has a flag, a category or a tip.
func (s sample) has(trait string) bool {
	return slices.ContainsFunc(s.described, func(d description) bool { return d.has(trait) })
}

func (s sample) mentions(word string) bool {
	return slices.ContainsFunc(s.commands, func(c command) bool { return slices.Contains(c[1:], word) })
}

// keys returns the kinds of the keys that it names.
func (s sample) keys() (names []string) {
	for _, name := range kindNames {
		if s.mentions(name) {
			names = append(names, name)
		}
	}
	return names
}

// usesAllKeys reports whether it finds its keys by itself.
func (s sample) usesAllKeys() bool {
	return len(s.keys()) == 0 && s.has("@keyspace") || s.mentions("$tag") || s.mentions("$pattern")
}

// isAboutTheServer reports whether it has nothing to do with keys or values.
func (s sample) isAboutTheServer() bool {
	return len(s.keys()) == 0 && !s.usesAllKeys() && !s.mentions("$value") || s.has("admin")
}

func (s sample) mayWrite() bool { return s.has("write") || s.uses("eval evalsha fcall") }
