package wire

// This file parses commands that have arrived completely, in the form that programs send. It reports no errors: all else is left to
// [Reader.Next].

const (
	// minBulk is the size of an empty argument.
	minBulk = len("$0\r\n\r\n")
	// maxDigits keeps a length from overflowing.
	maxDigits = 7
)

// ParseCommand returns the arguments and the size of the command at the beginning of b. The size is 0 if there is none.
func ParseCommand(b []byte) (args [][]byte, size int) {
	count, size := parseHead(b, '*')
	if count == 0 || count*minBulk > len(b) {
		return nil, 0
	}
	args = make([][]byte, count)
	for i := range args {
		arg, n := ParseBulk(b[size:])
		if n == 0 {
			return nil, 0
		}
		args[i] = arg
		size += n
	}
	return args, size
}

// ParseCount returns the number of words of the command at the beginning of b, and the size of that line. Both are 0 if there is none.
func ParseCount(b []byte) (words, size int) { return parseHead(b, '*') }

// ParseBulk returns the argument at the beginning of b, and its size with what surrounds it. The size is 0 if there is none.
func ParseBulk(b []byte) (arg []byte, size int) {
	length, start := parseHead(b, '$')
	end := start + length
	if start == 0 || !endsLine(b, end) {
		return nil, 0
	}
	return b[start:end:end], end + len("\r\n")
}

// parseHead returns the number in a line that begins with kind, and the size of that line. Both are 0 if there is none.
func parseHead(b []byte, kind byte) (number, size int) {
	if len(b) == 0 || b[0] != kind {
		return 0, 0
	}
	at := 1
	for at < len(b) && at <= maxDigits && '0' <= b[at] && b[at] <= '9' {
		number = 10*number + int(b[at]-'0')
		at++
	}
	if at == 1 || !endsLine(b, at) {
		return 0, 0
	}
	return number, at + len("\r\n")
}

func endsLine(b []byte, at int) bool { return at+1 < len(b) && b[at] == '\r' && b[at+1] == '\n' }
