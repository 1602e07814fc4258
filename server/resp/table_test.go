package resp

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// The words that the texts of a row may have.
const (
	keyFlagWords = "RO RW OW RM access update insert delete variable_flags not_key"
	tipWords     = `nondeterministic_output nondeterministic_output_order
		request_policy:all_nodes request_policy:all_shards request_policy:multi_shard request_policy:special
		response_policy:agg_logical_and response_policy:agg_min response_policy:agg_sum response_policy:all_succeeded
		response_policy:one_succeeded response_policy:special`
	shownWords = "+allow_busy +asking +blocking +denyoom +no_async_loading +stale -admin -denyoom -no_multi -readonly -stale"
)

func hasOnly(text string, known []string) bool {
	isUnknown := func(word string) bool { return !slices.Contains(known, word) }
	return !slices.ContainsFunc(strings.Fields(strings.ReplaceAll(text, ",", "")), isUnknown)
}

// flaws returns the texts of the conditions that hold.
func flaws(conditions map[string]bool) (found []string) {
	for text, holds := range conditions {
		if holds {
			found = append(found, text)
		}
	}
	return found
}

// flawsOfSpec has what is asked of commands and subcommands alike.
func flawsOfSpec(s *command.Spec) []string {
	return flaws(map[string]bool{
		"its name must be in lower case":           s.Name == "" || s.Name != strings.ToLower(s.Name),
		"it needs an Arity":                        s.Arity == 0,
		"it needs a Summary of one sentence":       !strings.HasSuffix(s.Summary, ".") || strings.Contains(s.Summary, ". "),
		"it needs KeyFlags exactly if it has keys": (s.KeyFlags != "") != (s.HasKeys() || s.HasShardChannels()),
		"KeyFlags has an unknown word":             !hasOnly(s.KeyFlags, strings.Fields(keyFlagWords)),
		"ACL or NotIn has an unknown category":     !hasOnly(s.ACL+" "+s.NotIn, command.Categories()),
		"Tips has an unknown word":                 !hasOnly(s.Tips, strings.Fields(tipWords)),
		"Shown has a word that no other row uses":  !hasOnly(s.Shown, strings.Fields(shownWords)),
	})
}

func flawsOfRow(r *row) []string {
	onData := r.Op != nil || r.Run != nil
	writesKeys := r.Has(command.Write) && r.HasKeys()
	isShortRead := r.Op != nil && r.Keys == command.OneKey && r.Has(command.ReadOnly) && !r.Has(command.Searches|command.Timed)
	return append(flawsOfSpec(&r.Spec), flaws(map[string]bool{
		"it needs Op, Run or a handler":                   !onData && r.serve == nil && !r.Has(command.RunsQueue),
		"a command that blocks needs a handler":           r.Has(command.Blocking) && r.serve == nil,
		"a command on keys is Write or ReadOnly":          r.HasKeys() && !r.Has(command.Write|command.ReadOnly|command.Script|command.ReadsKeys),
		"a command on data needs its type in ACL":         onData && r.ACL == "" && !r.Has(command.Script|command.PubSub),
		"it needs a Claim exactly if it writes keys":      writesKeys != (r.Claim != nil),
		"a write that accesses values needs Sources":      writesKeys && strings.Contains(r.KeyFlags, "access") && r.Sources == 0,
		"a short read of one key needs a Lookup":          isShortRead && r.Lookup == command.NoLookup,
		"RenderStat and LookUpStat belong together":       (r.Lookup == command.LookUpStat) != (r.RenderStat != nil),
		"Program and the flag Script belong together":     r.Has(command.Script) != (r.Program != 0),
		"a command with Counted keys has MovableKeys":     r.Counted != 0 && !r.Has(command.MovableKeys),
		"a command with StoreOption has HiddenKeys":       r.Has(command.StoreOption) && !r.Has(command.HiddenKeys),
		"the Traits of a container go to its subcommands": r.Subcommands != nil && r.Traits != 0,
	})...)
}

// TestEachRowIsComplete, so that no forgotten trait gives a silent default.
func TestEachRowIsComplete(t *testing.T) {
	for _, r := range commandTable() {
		for _, flaw := range flawsOfRow(r) {
			t.Errorf("%s: %s", r.Name, flaw)
		}
		for _, sub := range r.subcommands {
			found := append(flawsOfSpec(&sub.Spec), flaws(map[string]bool{
				"its Flags would not count; use Traits":       sub.Flags != 0,
				"it needs a handler, or its container an Op":  sub.serve == nil && r.Op == nil,
				"its keys must be those of its container too": sub.HasKeys() && sub.Keys != r.Keys,
			})...)
			for _, flaw := range found {
				t.Errorf("%s|%s: %s", r.Name, sub.Name, flaw)
			}
		}
	}
}

func TestNoCommandHasTwoRows(t *testing.T) {
	declared := len(command.Table())
	for _, r := range handlerRows() {
		if r.Summary != "" {
			declared++
		}
	}
	if got := len(commandTable()); got != declared {
		t.Errorf("%d rows make %d commands", declared, got)
	}
}

func TestRowsAgreeWithPackageCollection(t *testing.T) {
	catalog := catalogOf(commandTable())
	for _, name := range collection.Names() {
		verb := collection.Find([]byte(name))
		q := catalog.RequestFor(name)
		isSubcommand := strings.Contains(name, "|")
		if isSubcommand && q.Spec == nil { // only our own code uses it
			continue
		}
		if !catalog.Has(name) {
			t.Errorf("%s has no row", name)
			continue
		}
		if q.Has(command.Write) != verb.Writes() {
			t.Errorf("%s: the flag Write is %v, want %v", name, q.Has(command.Write), verb.Writes())
		}
		frees := txnop.OverdraftOf(op.Element{Name: []byte(name)}) == op.FullOverdraft
		if verb.Writes() && q.Run == nil && !isSubcommand && q.Has(command.DenyOOM) == frees {
			t.Errorf("%s: the flag DenyOOM is %v, want %v", name, frees, !frees)
		}
		if q.Lookup == command.LookUpElements && q.Arity != verb.Arity() {
			t.Errorf("%s: the arity is %d, want %d", name, q.Arity, verb.Arity())
		}
	}
}
