package main

import (
	"errors"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/op"
)

// flagOfField returns the flag whose value the packages client and shard call field in their errors, or "".
func flagOfField(field string) string {
	switch field {
	case "init", "join", "groups", "replicas", "data", "others":
		return field
	}
	return map[string]string{"Endpoints": "endpoints", "Zone": "zone", "ConnsPerNode": "connections", "ShowValue": "show"}[field]
}

// flagError is an error whose text names a flag in place of a field.
type flagError struct {
	text  string
	cause error
}

func (e *flagError) Error() string { return e.text }
func (e *flagError) Unwrap() error { return e.cause }

// withFlagName names the flag at fault, if err refuses a field that one of the command's flags has filled.
func withFlagName(cmd *cli.Command, err error) error {
	refusal, ok := errors.AsType[*op.Error](err)
	if !ok || !refusal.Is(op.ErrRefused) {
		return err
	}
	flag := flagOfField(refusal.Field)
	if flag == "" || flagIndex(cmd.Flags, flag) < 0 {
		return err
	}
	return &flagError{strings.Replace(err.Error(), refusal.Error(), "--"+flag+" "+refusal.Message, 1), err}
}
