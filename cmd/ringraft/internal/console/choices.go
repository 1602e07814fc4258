package console

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"github.com/xrash/smetrics"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file lists the words that may stand at a place of the command line. Checks, suggestions and completion use them.

func commandNames(commands []*cli.Command) (names []string) {
	for _, cmd := range commands {
		names = append(names, cmd.Name)
	}
	return names
}

// flagNames returns the long names of flags that are not hidden.
func flagNames(flags []cli.Flag) (names []string) {
	for _, f := range (&cli.Command{Flags: flags}).VisibleFlags() {
		names = append(names, "--"+f.Names()[0])
	}
	return names
}

// FlagChoices returns the values of a flag, if it has only a few. A flag has the same ones in all commands.
func FlagChoices(flag string) []string {
	switch flag {
	case "output", "o", "log-format":
		return []string{"text", "json"}
	case "resp-mode":
		return []string{"cluster", "standalone"}
	case "resp-tls":
		return []string{"on", "off"}
	case "resp-client-auth":
		return []string{"no", "optional", "yes"}
	case "resp-min-tls":
		return []string{"1.2", "1.3"}
	case "appendonly":
		return []string{"yes", "no"}
	case "maxmemory-policy":
		return rule.PolicyNames()
	case "slots":
		return []string{"redis", "xxhash", "compatible"}
	case "leader-placement":
		return []string{"together", "spread"}
	case "resp-order":
		return []string{"connection", "key"}
	case "read", "resp-read":
		return []string{"fresh", "available", "linearizable", "bounded=2s", "session", "local"}
	case "log":
		return []string{string(storage.LogShared), string(storage.LogBolt)}
	case "log-level":
		return []string{"debug", "info", "warn", "error"}
	case "op":
		return []string{"set", "get", "mixed", "txn", "lock", "job", "count", "incr"}
	case "replicas":
		return []string{"1", "3", "5", "7"}
	case "may":
		return []string{"scan", "script", "protect", "admin"}
	case "decimal":
		return []string{"point", "comma"}
	case "dates":
		return []string{"dmy", "mdy"}
	case "format":
		return []string{"csv", "jsonl"}
	}
	return nil
}

// argumentChoices returns the words that may follow the arguments before. It reads them from the command's usage, such as "KEY TIME|never".
func argumentChoices(cmd *cli.Command, before []string) (choices []string) {
	places := strings.Fields(cmd.ArgsUsage)
	if len(before) >= len(places) {
		return nil
	}
	if strings.Trim(places[0], "[]") == "SETTING" {
		for _, s := range (placement.Map{}).ListSettings() {
			if len(before) == 0 {
				choices = append(choices, s.Name)
			} else if s.Name == before[0] {
				choices = s.Choices
			}
		}
		return choices
	}
	alternatives := strings.Split(strings.Trim(places[len(before)], "[]"), "|")
	return slices.DeleteFunc(alternatives, func(word string) bool { return word[0] < 'a' })
}

// leastSimilar is the Jaro-Winkler similarity from which on a word counts as a mistyped other one.
const leastSimilar = 0.8

// suggestion returns " (did you mean …?)" with the choice that is most like typed. It returns "" if none is similar.
func suggestion(typed string, choices []string) string {
	text, best := "", leastSimilar
	for _, choice := range choices {
		if similar := smetrics.JaroWinkler(stem(typed), stem(choice), 0.7, 4); similar > best {
			text, best = " (did you mean "+choice+"?)", similar
		}
	}
	return text
}

// commandSuggestion is like suggestion, for a word that is no command of parent. The word may be the usual name of a task, or a command
// one level further down.
func commandSuggestion(typed string, parent *cli.Command) string {
	var below []string
	for _, cmd := range parent.Subcommands {
		if cmd.Command(typed) != nil {
			below = append(below, cmd.Name+" "+typed)
		}
	}
	switch {
	case typed == "backup" && parent.Command("snapshot") != nil:
		return " (did you mean snapshot save?)"
	case slices.Contains(below, "cluster "+typed):
		return " (did you mean cluster " + typed + "?)"
	case len(below) > 0:
		return " (did you mean " + strings.Join(below, " or ") + "?)"
	}
	return suggestion(typed, commandNames(parent.Subcommands))
}

// stem returns a name without the prefix that all flags or all variables have.
func stem(name string) string { return strings.TrimPrefix(strings.TrimLeft(name, "-"), envPrefix) }
