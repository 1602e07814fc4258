package console

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// CompletionFlag, as the first argument, asks what may follow the words behind it. In
// that place it is never a command's argument: a shell that completes runs no command.
const CompletionFlag = "--generate-completion"

// The scripts ask the program itself what may come next. They give it the words typed
// so far, of which the last, perhaps empty, is the one under the cursor. A file of functions, where packages
// put it, is the first call of zsh's function as well.
const (
	BashCompletion = `_ringraft() {
	local cur=${COMP_WORDS[COMP_CWORD]}
	COMPREPLY=($(compgen -W "$("${COMP_WORDS[0]}" --generate-completion "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)" -- "$cur"))
}
complete -o default -F _ringraft ringraft
`
	zshCompletion = `#compdef ringraft
_ringraft() {
	compadd -- ${(f)"$("${words[1]}" --generate-completion "${(@)words[2,CURRENT]}" 2>/dev/null)"}
}
if [ "$funcstack[1]" = _ringraft ]; then _ringraft "$@"; else compdef _ringraft ringraft; fi
`
	fishCompletion = `function __ringraft_complete
	set -l typed (commandline -opc)
	set -l cur (commandline -ct)
	set -a typed "$cur"
	command $typed[1] --generate-completion $typed[2..-1] 2>/dev/null
end
complete -c ringraft -a '(__ringraft_complete)'
`
)

func (con *Console) completionCommand() *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "print a shell's completion script",
		ArgsUsage: "bash|zsh|fish",
		Description: `Examples:
  source <(ringraft completion bash)
  source <(ringraft completion zsh)
  ringraft completion fish | source`,
		Action: con.Action(1, 1, completion),
	}
}

func completion(_ context.Context, cmd *Invocation, args []string) error {
	scripts := map[string]string{"bash": BashCompletion, "zsh": zshCompletion, "fish": fishCompletion}
	script, ok := scripts[args[0]]
	if !ok {
		return Usagef("there is no completion for %q; choose bash, zsh or fish", args[0])
	}
	_, err := io.WriteString(cmd.Stdout, script)
	return err
}

// complete prints what may stand in the place of the last of words, which is under the cursor.
func (con *Console) complete(app *cli.App, words []string) error {
	for _, choice := range completions(app, words[:len(words)-1], words[len(words)-1]) {
		if err := con.Print(choice); err != nil {
			return err
		}
	}
	return nil
}

// completions returns the choices for the word under the cursor. It asks no cluster, so a shell never waits.
func completions(app *cli.App, before []string, word string) []string {
	if len(before) > 0 && before[0] == "help" {
		before = before[1:] // it takes the names of commands
	}
	a := newArguments(app)
	switch err := a.takeAll(before); {
	case a.missingValue != "":
		if a.command.Name == "export" && a.missingValue == "format" {
			return []string{"jsonl", "rdb"}
		}
		return FlagChoices(a.missingValue)
	case err != nil, slices.Contains(before, "--"):
		return nil
	case strings.HasPrefix(word, "-"):
		return flagNames(a.known)
	case len(a.args) == 0 && len(a.command.Subcommands) > 0:
		return commandNames(a.command.Subcommands)
	}
	return argumentChoices(a.command, a.args)
}
