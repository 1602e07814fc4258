package functions

import "testing"

// redisDump is what FUNCTION DUMP of Redis 7.2 answers, with the library "one".
const redisDump = "\xf5\xc3@n@y\x1f#!lua name=one\nredis.register_fu\x07nction(' \x1c\x02', \xe0\x00\x0f\x11keys, args) return \x06@:\x0bcall('incrby 0@'\x02[1]\x80* \x08\t * 2) end)\x0b\x00\x9b\x15\xd7\x8aVY\x9d\xb1"

// dumpedLibrary is the text of that library.
const dumpedLibrary = "#!lua name=one\nredis.register_function('one', function(keys, args) return redis.call('incrby', keys[1], args[1] * 2) end)"

// TestADumpOfRedisCanBeRestored: its texts are compressed.
func TestADumpOfRedisCanBeRestored(t *testing.T) {
	t.Parallel()
	texts, err := restoreLibraries([]byte(redisDump))
	if want := dumpedLibrary; err != nil || len(texts) != 1 || texts[0] != want {
		t.Errorf("%q, %v; want %q", texts, err, want)
	}
	for i := range len(redisDump) { // no damage stays unnoticed
		damaged := []byte(redisDump)
		damaged[i]++
		if _, err := restoreLibraries(damaged); err == nil {
			t.Errorf("byte %d was changed", i)
		}
	}
}
