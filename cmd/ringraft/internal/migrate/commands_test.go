package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/internal/op/helddeadline"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

func commandOf(line string) command { return command{args: bytes.Fields([]byte(line))} }

func encode(lines ...string) string {
	var text []byte
	for _, line := range lines {
		text = redis.AppendCommand(text, strings.Fields(line)...)
	}
	return string(text)
}

// batchesOf reads a byte at a time, so each batch ends as early as it may.
func batchesOf(file string) (batches []string, err error) {
	v := fileVisitor{bytes: io.Discard, dump: func(*bufio.Reader) error { return rdb.ErrDamaged }, commands: func(b batch) error {
		text := ""
		for _, c := range b.commands {
			text += fmt.Sprintf("%d%s", c.db, c.args)
		}
		if text != "" {
			batches = append(batches, text)
		}
		return nil
	}}
	err = v.read(iotest.OneByteReader(strings.NewReader(file)))
	return batches, err
}

func TestTransactionsStayWholeHoweverTheFileWasSaved(t *testing.T) {
	clean := encode("set a 1", "PING", "MULTI", "SELECT 2", "INCR b", "INCR c", "EXEC")
	for _, file := range []string{
		clean, byteOrderMark + clean, "#TS:1\r\n\r\n" + clean + "\n", strings.ReplaceAll(clean, "\r", ""),
		strings.TrimSpace(clean), " \n" + strings.ReplaceAll(clean, "\r", " \r") + " \n",
	} {
		got, err := batchesOf(file)
		if want := []string{"0[SET a 1]", "2[INCR b]2[INCR c]"}; err != nil || !slices.Equal(got, want) || !Recognizes([]byte(file)) {
			t.Errorf("%q: %q, %v; want %q", file, got, err, want)
		}
	}
}

func TestBadCommandsAreNamedByOffset(t *testing.T) {
	for rest, want := range map[string]string{
		"*2\r\n$3\r\nDE": "cut off", encode("MULTI", "INCR a"): "cut off", "hello\r\n": "offset 14: this is no command",
		"*1\r\n$2\r\nDEL\r\n": "more than the 2 bytes", "*1\r\n$2000000000\r\n": "the limit", "*2000000000\r\n$1\r\n": "the limit",
	} {
		if got, err := batchesOf(encode("PING") + rest); len(got) > 0 || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %q, %v; want %q", rest, got, err, want)
		}
	}
}

func TestEachFormOfADeadlineIsHeld(t *testing.T) {
	const now = 1_800_000_000_000
	for line, want := range map[string]string{
		"SET k EX nx ex 5":                "SET k EX nx PXAT @",
		"SET k v IFEQ PX PX 5000":         "SET k v IFEQ PX PXAT @",
		"SETEX k 5 v":                     "SET k v PXAT @",
		"PSETEX k 5000 v":                 "SET k v PXAT @",
		"GETEX k EXAT 1800000005":         "GETEX k PXAT @",
		"MSETEX 1 EX 7 EX 5":              "MSETEX 1 EX 7 PXAT @",
		"EXPIRE k 5 GT":                   "PEXPIREAT k @ GT",
		"EXPIREAT k 1800000005":           "PEXPIREAT k @",
		"PEXPIREAT k 1800000005000":       "PEXPIREAT k @",
		"HPEXPIRE k 5000 FIELDS 1 f":      "HPEXPIREAT k @ FIELDS 1 f",
		"HSETEX k FNX EX 5 FIELDS 1 EX 7": "HSETEX k FNX PXAT @ FIELDS 1 EX 7",
		"HSETEX k FIELDS 1 EX 7":          "",
		"EXPIRE k -1":                     "",
		"PEXPIREAT k 253402300799000":     "",
	} {
		c, want := commandOf(line), strings.Replace(cmp.Or(want, line), "@", fmt.Sprint(int64(now+5000+helddeadline.Shift)), 1)
		if err := new(progress).holdCommand(&c, now); err != nil || string(bytes.Join(c.args, []byte(" "))) != want {
			t.Errorf("%s: %s, %v; want %s", line, c.args, err, want)
		}
	}
}

func FuzzCommands(f *testing.F) {
	f.Add(encode("SELECT 1", "MULTI", "SETEX k 5 v", "MSETEX 1 k v EX 5", "EXEC", "RESTORE k 1 x"))
	f.Fuzz(func(t *testing.T, file string) {
		r := commandReader{in: bufio.NewReader(strings.NewReader(file))}
		b, err := r.batch()
		for i := 0; err == nil && i < len(b.commands); i++ {
			if end := b.commands[i].end; end != int64(len(file)) && file[end-1] != '\n' {
				t.Fatalf("a command ends at %d", end)
			}
			err = new(progress).holdCommand(&b.commands[i], 1)
		}
	})
}

// FuzzBufferedCommands compares the fast way with the other one, which reads what arrives a byte at a time.
func FuzzBufferedCommands(f *testing.F) {
	f.Add(encode("PING", "set k v", "HSET h "+strings.Repeat("f", 9000)+" v", "DEL"+strings.Repeat(" k", 300), "DEL k"))
	f.Add(encode("PING") + "*2\r\n$1\r\nA\r\n$0\r\n\r\n*0\r\n*1\r\n$01\r\nB\r\n*1\r\n$1\r\nCD\r\n")
	readAll := func(in io.Reader) (text []byte) {
		r := commandReader{in: bufio.NewReaderSize(in, batchBytes)}
		for {
			c, err := r.command()
			if err != nil {
				return fmt.Append(text, r.offset, err)
			}
			text = fmt.Appendf(text, "%q %d", c.args, c.end)
		}
	}
	f.Fuzz(func(t *testing.T, file string) {
		got := readAll(strings.NewReader(file))
		want := readAll(iotest.OneByteReader(strings.NewReader(file)))
		if !bytes.Equal(got, want) {
			t.Errorf("got %.500s, want %.500s", got, want)
		}
	})
}
