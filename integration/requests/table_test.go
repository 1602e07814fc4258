package requests

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/integration/testkit/redis"
)

// table is a server's reply to COMMAND. Its keys are names in lower case, such as "get" and "xinfo|stream".
type table map[string]description

// description is what COMMAND says about one command.
type description struct {
	name     string
	traits   []string // flags, categories and tips
	keySpecs []keySpec
	isFamily bool // it has subcommands
}

// keySpec says where some keys of a command are.
type keySpec struct {
	index   int    // of the first key, or of the number of keys
	keyword string // if it is not "", index counts from this argument
	counted bool   // the number of keys precedes them
	last    int    // relative to the first key. A negative one counts from the end
	step    int
	halved  bool // the keys are the first half of the remaining arguments, as in XREAD
}

func readTable(c *conn) (table, error) {
	replies, err := c.must(command{"COMMAND"})
	if err != nil {
		return nil, err
	}
	t := table{}
	t.add(replies[0].Items)
	return t, nil
}

func (t table) add(rows []redis.Reply) {
	for _, row := range rows {
		d := description{name: word(row.Items[0]), isFamily: len(row.Items[9].Items) > 0}
		for _, trait := range slices.Concat(row.Items[2].Items, row.Items[6].Items, row.Items[7].Items) {
			d.traits = append(d.traits, word(trait))
		}
		for _, spec := range row.Items[8].Items {
			d.keySpecs = append(d.keySpecs, parseKeySpec(spec))
		}
		t[d.name] = d
		t.add(row.Items[9].Items)
	}
}

func parseKeySpec(spec redis.Reply) keySpec {
	begin := field(field(spec, "begin_search"), "spec")
	find := field(field(spec, "find_keys"), "spec")
	s := keySpec{
		index:   field(begin, "index").Number(),
		keyword: field(begin, "keyword").Content(),
		counted: !field(find, "keynumidx").IsNil(),
		step:    field(find, "keystep").Number(),
		halved:  field(find, "limit").Number() == 2,
	}
	if last := field(find, "lastkey"); !last.IsNil() {
		s.last = last.Number()
	}
	if s.keyword != "" {
		s.index = 1
	}
	return s
}

// field returns a value of a map, or nil.
func field(pairs redis.Reply, name string) redis.Reply {
	for pair := range slices.Chunk(pairs.Items, 2) {
		if word(pair[0]) == name {
			return pair[1]
		}
	}
	return null
}

// describe returns the zero description for an unknown command.
func (t table) describe(c command) description {
	name := strings.ToLower(c[0])
	if t[name].isFamily && len(c) > 1 {
		name += "|" + strings.ToLower(c[1])
	}
	return t[name]
}

func (d description) has(trait string) bool { return slices.Contains(d.traits, trait) }

// isOneOf takes names with spaces between them.
func (d description) isOneOf(names string) bool {
	return slices.Contains(strings.Fields(names), d.name)
}

// keyList returns the specification of keys that a command takes any number of.
func (d description) keyList() (spec keySpec, found bool) {
	i := slices.IndexFunc(d.keySpecs, func(s keySpec) bool { return s.counted || s.last < 0 })
	if i < 0 {
		return keySpec{}, false
	}
	return d.keySpecs[i], true
}

// merge returns the first of some commands, with the keys of all of them in its list. The commands differ only in keys and values.
func (s keySpec) merge(commands []command) command {
	first := commands[0]
	start := s.index
	if s.keyword != "" {
		start += slices.Index(first, s.keyword)
	}
	end := len(first) + s.last + 1
	head := slices.Clone(first[:start])
	if s.counted {
		count, _ := strconv.Atoi(first[start]) // a wrong sample gets an error from the servers
		head = append(head, strconv.Itoa(count*len(commands)))
		start++
		end = start + count*s.step
	}
	bounds := []int{start, end}
	if s.halved {
		bounds = []int{start, (start + end) / 2, end}
	}
	for part := range len(bounds) - 1 {
		for _, c := range commands {
			head = append(head, c[bounds[part]:bounds[part+1]]...)
		}
	}
	return append(head, first[end:]...)
}
