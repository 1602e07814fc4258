package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
)

// maxTokenFile bounds a file with a session token, in bytes.
const maxTokenFile = 1 << 20

func tokenFlag() cli.Flag {
	return &cli.StringFlag{
		Name:  "session-token",
		Usage: "`FILE` with the token for --read session, or the token itself. The command creates and updates the file",
	}
}

// token returns the session token from --session-token, "" for none.
func (f *flags) token() string {
	given := f.c.String("session-token")
	if given == "" || strings.HasPrefix(given, client.TokenPrefix) {
		return given
	}
	text, err := readFile(given, maxTokenFile)
	token := strings.TrimSpace(string(text))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return ""
	case err != nil:
		f.refuse(fmt.Errorf("--session-token: %w", err))
	case !strings.HasPrefix(token, client.TokenPrefix):
		f.refuse(usagef("--session-token: %s holds no session token", given))
	}
	return token
}

// keepToken updates the file that --session-token names.
func (cmd *command) keepToken() error {
	path := cmd.c.String("session-token")
	if cmd.client == nil || path == "" || strings.HasPrefix(path, client.TokenPrefix) {
		return nil
	}
	return wrapf(replaceFile(path, cmd.client.SessionToken()+"\n"), "--session-token")
}

// replaceFile writes a file, completely or not at all.
func replaceFile(path, text string) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // the first error is the one to report
	}
	return err
}
