package main

import (
	"bufio"
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/strictjson"
	"github.com/ringraft/ringraft/internal/textfile"
)

// This file has the flags and checks that the commands share which read a user's file. Package textfile does the reading.

func encodingFlag() cli.Flag {
	return &cli.StringFlag{Name: "encoding", Usage: "`NAME` of the file's encoding, such as windows-1250", DefaultText: "UTF-8, UTF-16 or Windows-1252, detected"}
}

func separatorFlag() cli.Flag {
	return &cli.StringFlag{Name: "separator", Usage: "`CHARACTER` between the columns of CSV, or the word tab", DefaultText: "detected from the header"}
}

func columnsFlag() cli.Flag {
	return &cli.StringFlag{Name: "columns", Usage: "`NAME,…` of the columns, for CSV without a header"}
}

func footerFlag() cli.Flag {
	return &cli.IntFlag{Name: "footer", Usage: "leave out the last `ROWS` rows of CSV, such as totals"}
}

func shortRowsFlag() cli.Flag {
	return &cli.BoolFlag{Name: "short-rows", Usage: "cells that a row of CSV lacks at its end are empty"}
}

const (
	formatCSV  = "csv"
	formatJSON = "jsonl"
)

// fileFormat returns the format that --format or the file's name says, or "".
func (f *flags) fileFormat(path string) string {
	formats := map[string]string{"csv": formatCSV, "tsv": formatCSV, "jsonl": formatJSON, "json": formatJSON, "ndjson": formatJSON}
	given := f.c.String("format")
	if given == "" {
		return formats[strings.ToLower(strings.TrimPrefix(filepath.Ext(path), "."))]
	}
	format := formats[strings.ToLower(given)]
	if format == "" {
		f.refuse(usagef("--format is %q; it must be csv or jsonl", given))
	}
	return format
}

// beginsAsJSON reports whether a file begins with an object or a list, in any encoding. It leaves the file unread.
func beginsAsJSON(file *bufio.Reader) bool {
	head, _ := file.Peek(64) // the next read gets the error
	start, _ := bufio.NewReader(textfile.NewReader(bytes.NewReader(head), "", nil)).Peek(len(head))
	start = bytes.TrimSpace(start)
	inList, isList := bytes.CutPrefix(start, []byte("["))
	inList = bytes.TrimSpace(inList)
	return bytes.HasPrefix(inList, []byte("{")) || isList && (len(inList) == 0 || inList[0] == ']')
}

func (f *flags) encoding() string {
	if err := textfile.CheckEncoding(f.c.String("encoding")); err != nil {
		f.refuse(usagef("%w", err))
	}
	return f.c.String("encoding")
}

// maxFooter bounds --footer, because so many rows wait in memory.
const maxFooter = 100

// layout returns what the flags say about CSV.
func (f *flags) layout() textfile.Layout {
	layout := textfile.Layout{Footer: f.c.Int("footer"), ShortRows: f.c.Bool("short-rows"), MaxRow: maxLine}
	if layout.Footer < 0 || layout.Footer > maxFooter {
		f.refuse(usagef("--footer is %d; it must be 0 to %d", layout.Footer, maxFooter))
	}
	if f.c.IsSet("columns") {
		layout.Columns = strings.Split(f.c.String("columns"), ",")
	}
	switch text := f.c.String("separator"); {
	case !f.c.IsSet("separator"):
	case strings.EqualFold(text, "tab"), text == `\t`:
		layout.Separator = '\t'
	case utf8.RuneCountInString(text) != 1 || strings.ContainsAny(text, "\"\r\n\x00\ufffd"):
		f.refuse(usagef("--separator is %q; it must be one character, such as ; or the word tab", text))
	default:
		layout.Separator, _ = utf8.DecodeRuneInString(text)
	}
	return layout
}

// decodeFile reads a JSON document of a user's file. Its error says what to do about the usual mistakes.
func decodeFile(text []byte, v any) error {
	err := strictjson.DecodeFile(text, v)
	switch {
	case err == nil:
		return nil
	case !utf8.Valid(text):
		return fmt.Errorf("%w; %s", err, textfile.EncodingAdvice)
	case bytes.Contains(text, []byte(`"System.`)), bytes.Contains(text, []byte(`"@{`)):
		return fmt.Errorf("%w; PowerShell turns deep objects into strings, unless ConvertTo-Json gets -Depth 10", err)
	}
	return err
}
