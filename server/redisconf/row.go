package redisconf

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/xrash/smetrics"
)

// treatment says what happens to a directive.
type treatment string

const (
	applied  treatment = "applied"
	needless treatment = "needless"
	refused  treatment = "refused"
)

// row describes directives that are treated alike.
type row struct {
	names     string // separated by spaces; a name that ends in * is a prefix
	treatment treatment
	note      string   // for the docs; in a refused row, also the error
	set       setter   // may be nil, unless the row is applied
	harmless  []string // values that make a refused directive needless
	adds      bool     // each occurrence counts, not only the last one
}

func (r row) handle(c *Config, d directive) error {
	if r.treatment == refused && !slices.Contains(r.harmless, strings.ToLower(strings.Join(d.args, " "))) {
		return errors.New("not supported: " + strings.ReplaceAll(r.note, "`", ""))
	}
	if r.treatment != applied {
		if err := checkNoOption(d); err != nil {
			return err
		}
		c.Needless = append(c.Needless, d.name)
	}
	if r.set == nil {
		return nil
	}
	return r.set(c, d)
}

// checkNoOption refuses an option among values that nobody reads. Otherwise --hz --requirepass x would ignore the password.
func checkNoOption(d directive) error {
	i := slices.IndexFunc(d.list(), func(value string) bool { return strings.HasPrefix(value, "--") })
	switch {
	case i == 0:
		return errors.New("it needs a value")
	case i > 0:
		return errors.New("its values include another option; give each option its own argument or line")
	}
	return nil
}

// index has the rows by each of their names.
type index map[string]row

func rowsByName() index {
	rows := index{}
	for _, r := range table() {
		for name := range strings.FieldsSeq(r.names) {
			rows[name] = r
		}
	}
	return rows
}

// find prefers the exact name, and then the longest prefix.
func (rows index) find(name string) (row, bool) {
	if !isName(name) {
		return row{}, false
	}
	r, found := rows[name]
	for end := len(name); end > 0 && !found; end-- {
		r, found = rows[name[:end]+"*"]
	}
	return r, found
}

func isName(word string) bool {
	const maxName = 64
	return len(word) <= maxName && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz0123456789-_") == ""
}

// unknown does not show the word, which may be a password on a line of its own.
func (rows index) unknown(d directive) error {
	const maxTypos = 2
	word, _, _ := strings.Cut(d.name, "=")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		if isName(word) && smetrics.WagnerFischer(word, name, 1, 1, 1) <= maxTypos {
			return fmt.Errorf("%s: unknown directive; did you mean %q?", d.place, name+" VALUE")
		}
	}
	return fmt.Errorf("%s: unknown directive; docs/reference/redis-server.md lists all, and RINGRAFT_ variables set the flags of ringraft server", d.place)
}
