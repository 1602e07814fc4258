package console

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/server/transfer"
)

// EvictedKeysFlag is for commands that may evict keys.
func EvictedKeysFlag() cli.Flag {
	return &cli.StringFlag{Name: "evicted-keys", Usage: "append the names of all evicted keys to `FILE`, as lines of JSON", TakesFile: true}
}

// WithEvictedKeys calls run with the file of [EvictedKeysFlag], or with nil.
func (cmd *Invocation) WithEvictedKeys(run func(*transfer.KeyFile) error) error {
	path := cmd.CLI.String("evicted-keys")
	if path == "" {
		return run(nil)
	}
	file, err := transfer.OpenKeyFile(path)
	if err != nil {
		return fmt.Errorf("--evicted-keys: %w", err)
	}
	return errors.Join(run(file), file.Close())
}

// NoteEvicted names the first evicted keys, unless evicted is nil.
func (cmd *Invocation) NoteEvicted(evicted *transfer.Evicted) {
	if evicted == nil {
		return
	}
	cmd.Note("%s", evicted.Describe())
	if evicted.Names.Count > int64(len(evicted.Names.First)) && cmd.CLI.String("evicted-keys") == "" {
		cmd.Note("with --evicted-keys FILE, the command lists all of them")
	}
}

// ShowEvicted is NoteEvicted for a command that fails, and has no other result. It also prints the JSON.
func (cmd *Invocation) ShowEvicted(evicted *transfer.Evicted) {
	if evicted != nil {
		cmd.NoteEvicted(evicted)
		_ = cmd.Show(evicted.Document()) // the command's own error says more
	}
}
