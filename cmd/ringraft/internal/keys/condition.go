package keys

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/text/document"
)

const conditionHelp = `
If a condition does not hold, nothing changes. The exit code is 4. The message shows
the key's current state, and with --show its value.
JSON: {"key","met":false,"found","version","ttl_ms"}.
`

func conditionFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "if-absent", Usage: "only if the key does not exist"},
		&cli.BoolFlag{Name: "if-present", Usage: "only if the key exists"},
		&cli.StringFlag{Name: "if-version", Usage: "only if the key has version `NUMBER`"},
		&cli.StringFlag{Name: "if-value", Usage: "only if the key has the value `TEXT`"},
		&cli.BoolFlag{Name: "show", Usage: "if the condition does not hold, show the current value"},
	}
}

// withConditionFlags returns own, then the flags of every write of one key.
func withConditionFlags(own ...cli.Flag) []cli.Flag {
	return console.WithClientFlags(append(append(own, conditionFlags()...), console.KeyFlag(), console.TokenFlag())...)
}

// conditionOptions returns the options for the flags that are given.
func conditionOptions(f *console.Flags) []client.WriteOption {
	var opts []client.WriteOption
	given := ""
	for _, name := range []string{"if-absent", "if-present", "if-version", "if-value"} {
		if !f.CLI.IsSet(name) || f.CLI.Value(name) == false { // as in --if-absent=false
			continue
		}
		if given != "" {
			f.Reject(console.Usagef("--%s and --%s cannot be used together", given, name))
		}
		given = name
		opts = append(opts, conditionOption(f, name))
	}
	if f.CLI.Bool("show") {
		if given == "" && !f.CLI.IsSet("at-least") && !f.CLI.IsSet("at-most") {
			f.Reject(console.Usagef("--show needs a condition"))
		}
		opts = append(opts, client.ShowValue())
	}
	return opts
}

func conditionOption(f *console.Flags, name string) client.WriteOption {
	text := f.CLI.String(name)
	switch name {
	case "if-absent":
		return client.IfAbsent()
	case "if-present":
		return client.IfPresent()
	case "if-value":
		return client.IfValue([]byte(text))
	}
	version, err := strconv.ParseUint(text, 10, 64)
	if err != nil || version == 0 || strconv.FormatUint(version, 10) != text {
		f.Reject(console.Usagef("--%s is %q; versions are 1, 2, 3 and so on", name, text))
	}
	return client.IfVersion(version)
}

// unmetCondition is what a key has if a condition does not hold, in JSON.
type unmetCondition struct {
	document.KeyField
	*document.ValueField        // with --show
	Met                  bool   `json:"met"`
	Found                bool   `json:"found"`
	Version              uint64 `json:"version,omitempty"`
	TTL                  *int64 `json:"ttl_ms"`
}

// writeError returns the error for a write of key. action says what the write did. If a condition did
// not hold, writeError shows what the key has.
func writeError(cmd *console.Invocation, action, key string, err error) error {
	err = fmt.Errorf("%s %s: %w", action, console.Quoted(key), err)
	unmet, ok := errors.AsType[*client.ConditionError](err)
	if !ok {
		return err
	}
	shown := unmet.Found && cmd.CLI.Bool("show")
	if cmd.JSON {
		doc := unmetCondition{KeyField: console.NewKey(key), Found: unmet.Found, Version: unmet.Version, TTL: console.Milliseconds(unmet.TTL)}
		if shown {
			doc.ValueField = console.NewValue(unmet.Value)
		}
		if err := cmd.PrintJSON(doc); err != nil {
			return err
		}
	}
	if shown {
		err = fmt.Errorf("%w: %s", err, console.Escape(string(unmet.Value)))
	}
	return err
}
