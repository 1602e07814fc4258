package rdb

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// Tests in integration/redisclients read what real servers write, and let them load what this package writes.

func texts(list ...string) (all [][]byte) {
	for _, text := range list {
		all = append(all, []byte(text))
	}
	return all
}

// samples has a key of each type, with n elements.
func samples(n int) []*Part {
	list, set, sorted, hash := &Part{Type: List}, &Part{Type: Set, DB: 3}, &Part{Type: Sorted, Deadline: 1 << 41}, &Part{Type: Hash}
	consumers := []Consumer{{[]byte("ann"), 5, []Pending{{ID{2, 0}, 4, 2}}}, {[]byte("bob"), 6, []Pending{{ID{1, 1}, 3, 1}}}}
	stream := &Part{Type: Stream, State: &StreamState{Last: ID{1 << 63, 1}, MaxDeleted: ID{1, 1}, Added: 1 << 33, Groups: []Group{{[]byte("g"), ID{2, 0}, -1, consumers}}}}
	for i := range n {
		name := fmt.Append(nil, i)
		list.Elements, set.Elements = append(list.Elements, Element{Name: name}), append(set.Elements, Element{Name: name})
		sorted.Elements = append(sorted.Elements, Element{Name: name, Score: -1 / float64(i)})
		hash.Elements = append(hash.Elements, Element{Name: name, Value: name, Deadline: int64(i%3) << 40})
		stream.Entries = append(stream.Entries, Entry{ID{uint64(i + 2), uint64(i % 5)}, texts(fmt.Sprint(i/2), strings.Repeat("v", 1+i%300))})
	}
	all := []*Part{{Type: String, Value: bytes.Repeat([]byte("\r\n\xff"), n)}, list, set, sorted, hash, stream}
	for _, p := range all {
		p.Key = []byte(p.Type)
	}
	return append(all, &Part{Type: Library, Value: []byte("#!lua name=one")})
}

func fileOf(d Dialect, parts []*Part) []byte {
	var file bytes.Buffer
	w := NewWriter(&file, d)
	for _, p := range parts {
		_ = w.Write(p) // a buffer takes all
	}
	_ = w.Close()
	return file.Bytes()
}

// readAll uses the smallest window, so values lie across its ends.
func readAll(file []byte) (keys []*Part, longest int, err error) {
	_, err = Read(bufio.NewReaderSize(bytes.NewReader(file), 16), func(p *Part) error {
		if longest = max(longest, p.Len()); p.From == 0 {
			keys = append(keys, new(Part))
		}
		var encoded bytes.Buffer
		var copied Part // the reader reuses its memory
		err := cmp.Or(gob.NewEncoder(&encoded).Encode(p), gob.NewDecoder(&encoded).Decode(&copied))
		return cmp.Or(err, keys[len(keys)-1].Join(&copied))
	})
	return keys, longest, err
}

func TestWhatIsWrittenIsReadInParts(t *testing.T) {
	want := samples(partElements + 100)
	for _, d := range []Dialect{Redis, Valkey} {
		got, longest, err := readAll(fileOf(d, want))
		if err != nil || longest != partElements || !reflect.DeepEqual(got, want) {
			t.Errorf("dialect %d: %v, or other keys; the longest part has %d elements", d, err, longest)
		}
		for _, p := range want {
			got := new(Part)
			if err := ReadPayload(d.Payload(p), Part{DB: p.DB, Key: p.Key, Deadline: p.Deadline}, got.Join); err != nil || !reflect.DeepEqual(got, p) {
				t.Errorf("dialect %d, payload of a %s: %v, or another value", d, p.Type, err)
			}
		}
	}
}

func TestChecksumIsThatOfRedis(t *testing.T) {
	if got := checksum(0, []byte("123456789")); got != 0xe9c6d914c4b8d9ca {
		t.Errorf("%x", got)
	}
}

func oneKey(code byte, value string) []byte {
	return append(append([]byte("REDIS0004"), code), "\x01k"+value+"\xff"...)
}

func ziplist(elements ...string) string {
	body := "\x00" + strings.Join(elements, "\x00") + "\xff"
	return string([]byte{byte(10 + len(body)), byte(10 + len(body)), 0, 0, 0, 0, 0, 0, 0, byte(len(elements)), 0}) + body
}

// oldEncodings are those that Redis 7 no longer writes, with their elements.
var oldEncodings = map[string][]byte{
	"list a 0 12 -2 -300 -70000 16777216 -1": oneKey(typeListZiplist,
		ziplist("\x01a", "\xf1", "\xfd", "\xfe\xfe", "\xc0\xd4\xfe", "\xf0\x90\xee\xfe", "\xd0\x00\x00\x00\x01", "\xe0"+strings.Repeat("\xff", 8))),
	"list a b":            oneKey(typeQuicklist, "\x02"+ziplist("\x01a")+ziplist("\x40\x01b")),
	"hash f=1":            oneKey(typeHashZiplist, ziplist("\x01f", "\xf2")),
	"hash f=v g=w":        oneKey(typeZipmap, "\x0e\x02\x01f\x01\x02v..\x01g\x01\x00w\xff"),
	"zset m@1.5":          oneKey(typeSortedZiplist, ziplist("\x01m", "\x031.5")),
	"zset a@-Inf b@2":     oneKey(typeSortedText, "\x02\x01a\xff\x01b\x012"),
	"list -1 256 aaaaaaa": oneKey(typeList, "\x03\xc0\xff\xc1\x00\x01\xc3\x04\x07\x00a\x80\x00"),
}

func TestOldEncodings(t *testing.T) {
	for want, file := range oldEncodings {
		keys, _, err := readAll(file)
		if err != nil {
			t.Fatalf("%s: %v", want, err)
		}
		got := string(keys[0].Type)
		for _, e := range keys[0].Elements {
			got += " " + string(e.Name) + map[Type]string{Hash: "=" + string(e.Value), Sorted: fmt.Sprint("@", e.Score)}[keys[0].Type]
		}
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// earlyHashes have f=v with the deadline 1<<42, and g=w without one. Redis 8.8 reads the same from them.
var earlyHashes = map[byte]string{
	typeHashEarly:   "\x02" + "\x81\x00\x00\x04\x00\x00\x00\x00\x00\x01f\x01v" + "\x00\x01g\x01w",
	typeHashEarlyLP: "\x1f\x1f\x00\x00\x00\x06\x00" + "\x81f\x02\x81v\x02\xf4\x00\x00\x00\x00\x00\x04\x00\x00\x09" + "\x81g\x02\x81w\x02\x00\x01\xff",
}

func earlyFile(code byte) []byte {
	return fmt.Appendf(nil, "REDIS0012%c\x01k%s\xff%s", code, earlyHashes[code], make([]byte, 8))
}

func TestHashesOfTheReleaseCandidatesOfRedis74(t *testing.T) {
	want := &Part{Type: Hash, Key: []byte("k"), Elements: []Element{
		{Name: []byte("f"), Value: []byte("v"), Deadline: 1 << 42},
		{Name: []byte("g"), Value: []byte("w")},
	}}
	for code, value := range earlyHashes {
		keys, _, err := readAll(earlyFile(code))
		if err != nil || !reflect.DeepEqual(keys, []*Part{want}) {
			t.Errorf("a file with type %d: %v, or another key than %+v", code, err, want)
		}
		payload := fmt.Appendf(nil, "%c%s\x0c\x00", code, value)
		payload = binary.LittleEndian.AppendUint64(payload, checksum(0, payload))
		got := new(Part)
		err = ReadPayload(payload, Part{Key: want.Key}, got.Join)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("a payload of type %d: got %+v, %v; want %+v", code, got, err, want)
		}
	}
}

func TestNoCutAndNoDamageGoesUnnoticed(t *testing.T) {
	file := fileOf(Redis, samples(4))
	for i := range file {
		if _, _, err := readAll(file[:i]); !errors.Is(err, ErrCutOff) {
			t.Errorf("cut at %d: %v", i, err)
		}
		changed := bytes.Clone(file)
		changed[i] ^= 0x41
		if _, _, err := readAll(changed); err == nil || !strings.HasPrefix(err.Error(), "offset ") {
			t.Errorf("byte %d changed: %v", i, err)
		}
	}
}

func TestErrorsNameTheKeyAndTakeNoMemory(t *testing.T) {
	for want, file := range map[string][]byte{
		"ReJSON-RL is a module's": oneKey(typeModule, "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03"),
		"type 22 is unknown":      oneKey(typeHashValkey, ""),
		"4294967295 bytes":        oneKey(typeString, "\x80\xff\xff\xff\xff"),
		"cut off":                 oneKey(typeString, "\x80\x01\xff\xff\xff"),
		"no length":               oneKey(typeSet, "\x81"+strings.Repeat("\x7f", 8)),
		"compressed":              oneKey(typeString, "\xc3\x01\x80\x01\xff\xff\xff\x00"),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := readAll(file)
		runtime.ReadMemStats(&after)
		if text, n := fmt.Sprint(err), after.TotalAlloc-before.TotalAlloc; !strings.Contains(text, want) || !strings.Contains(text, `key "k"`) || n > 2<<20 {
			t.Errorf("%v, with %d bytes; want %q", err, n, want)
		}
	}
}

// FuzzRead checks that whatever is read can be written and read again.
func FuzzRead(f *testing.F) {
	for code := range earlyHashes {
		f.Add(earlyFile(code))
	}
	for _, file := range oldEncodings {
		f.Add(file)
	}
	for _, d := range []Dialect{Redis, Valkey} {
		file := fileOf(d, samples(3))
		clear(file[len(file)-8:]) // no checksum
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		if keys, _, err := readAll(file); err == nil {
			written := fileOf(Valkey, keys)
			if again, _, err := readAll(written); err != nil || !bytes.Equal(fileOf(Valkey, again), written) {
				t.Errorf("%v, or other keys", err)
			}
		}
	})
}

func TestTheStreamsThatLoseTheirProducersAreNamed(t *testing.T) {
	file := []byte("REDIS0013")
	for i := range 12 {
		file = append(file, typeStreamProducers, 1, byte('a'+i))
		file = append(file, make([]byte, 12)...) // no entries, ids, groups or settings
		file = append(file, 1, 1, 'p', 0, 0, 0)  // a producer without ids, and two counts
	}
	file = append(append(file, 0xff), make([]byte, 8)...)
	summary, err := Read(bufio.NewReader(bytes.NewReader(file)), func(*Part) error { return nil })
	got := summary.Omitted
	if err != nil || len(got) != 11 || !strings.HasSuffix(got[0], `in key "a" of database 0`) || !strings.HasSuffix(got[10], "in further keys") {
		t.Errorf("got %q, %v, want ten names, and a note of the others", got, err)
	}
}
