package redisconf

import (
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/quoted"
)

// commandLine is [FILE] [--DIRECTIVE VALUE…]… [-].
type commandLine struct {
	file    string
	stdin   bool
	options []directive
}

func parseCommandLine(args []string) (commandLine, error) {
	var line commandLine
	for i, arg := range args {
		place := fmt.Sprintf("argument %d", i+1)
		switch {
		case i == 0 && !strings.HasPrefix(arg, "-"):
			line.file = arg
		case arg == "-" && (len(line.options) == 0 || i == len(args)-1):
			line.stdin = true
		case strings.HasPrefix(arg, "--") && !line.needsValue():
			words, err := quoted.Split[string](arg) // compose files have "--maxmemory 1gb" as one argument
			if err != nil {
				return line, fmt.Errorf("%s: %w", place, err)
			}
			line.options = append(line.options, directive{name: strings.ToLower(words[0][2:]), args: words[1:], place: place})
		case len(line.options) == 0:
			return line, fmt.Errorf("%s: an option must begin with --, and the file must come first", place)
		default:
			last := &line.options[len(line.options)-1]
			last.args = append(last.args, arg)
		}
	}
	return line, nil
}

// needsValue reports whether the next argument is a value, even if it begins with --.
func (line *commandLine) needsValue() bool {
	if len(line.options) == 0 {
		return false
	}
	last := line.options[len(line.options)-1]
	return len(last.args) == 0 && last.name != "save" && last.name != "cache"
}
