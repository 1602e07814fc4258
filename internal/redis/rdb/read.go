package rdb

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// This file reads what surrounds the values: files and payloads.

// HeaderSize is how many bytes [IsFile] needs.
const HeaderSize = 9

// Summary is what a file has besides its keys.
type Summary struct {
	StreamDB int      // the database in which a replication stream after the file begins
	Omitted  []string // what was left out
}

// Visitor gets the parts of a dump, and may change them. Its error ends the read.
type Visitor func(*Part) error

type decoder struct {
	input
	Summary
	version int
	visit   Visitor
	part    *Part // being read; nil between keys
	size    int   // of part, in bytes
}

// IsFile reports whether head is the beginning of an RDB file.
func IsFile(head []byte) bool { return versionOf(head) > 0 }

func versionOf(head []byte) (version int) {
	for _, magic := range []string{"REDIS", "VALKEY"} {
		if len(head) >= HeaderSize && bytes.HasPrefix(head, []byte(magic)) {
			version, _ = strconv.Atoi(string(head[len(magic):HeaderSize]))
		}
	}
	return version
}

// Read reads a file, and leaves r behind its end. The checksum comes last, so visit may get parts of a damaged file. An error of the file
// names the offset and the key. The memory of a part is valid until the next key.
func Read(r *bufio.Reader, visit Visitor) (Summary, error) {
	d := &decoder{input: input{source: r}, visit: visit}
	err := d.run(d.file)
	return d.Summary, err
}

func (d *decoder) run(read func()) (err error) {
	defer func() {
		cause := recover()
		switch s, stopped := cause.(stop); {
		case cause == nil:
		case !stopped:
			panic(cause)
		case s.visitor || d.source == nil:
			err = s.err
		case d.part != nil:
			err = fmt.Errorf("offset %d, key %.200q of database %d: %w", d.offset(), d.part.Key, d.part.DB, s.err)
		default:
			err = fmt.Errorf("offset %d: %w", d.offset(), s.err)
		}
	}()
	read()
	return nil
}

func (d *decoder) file() {
	if d.version = versionOf(d.next(HeaderSize)); d.version <= 0 {
		damaged("it does not begin with REDIS or VALKEY and a version")
	}
	db, deadline := 0, int64(0)
	texts, elements := make([]byte, 128<<10), make([]Element, 0, 512) // each key uses them again
	for code := d.byte(); code != opEnd; code = d.byte() {
		switch {
		case code == opDatabase:
			db = int(min(d.length(), math.MaxInt32))
		case code == opDeadline:
			deadline = max(d.signed(8), 1)
		case code == opSeconds:
			deadline = max(1000*d.signed(4), 1)
		case code == opLibrary:
			d.emit(&Part{Type: Library, Value: d.string()})
		case code >= 0xf0:
			d.annotation(code)
		default:
			d.spare = texts
			d.value(code, &Part{DB: db, Key: d.string(), Deadline: deadline, Elements: elements})
			reuse.Poison(texts[:len(texts)-len(d.spare)])
			elements = reuse.Empty(elements[:cap(elements)])
			deadline = 0
		}
	}
	if d.consume(); d.version >= 5 {
		if want, got := d.crc, uint64(d.signed(8)); got != 0 && got != want {
			damaged("its checksum is %016x, and its bytes give %016x", got, want)
		}
		d.consume()
	}
}

// annotation reads what is not data.
func (d *decoder) annotation(code byte) {
	switch code {
	case opAux:
		if name, value := d.string(), d.string(); string(name) == "repl-stream-db" {
			d.StreamDB, _ = strconv.Atoi(string(value))
		}
	case opSizes:
		d.skipLengths(2)
	case opSlotSizes:
		d.skipLengths(3)
	case opIdle:
		d.length()
	case opFrequency:
		d.byte()
	case opModuleAux:
		d.omit("the settings and indexes of module " + moduleName(d.length()))
		d.skipModuleData()
	case opSlotImport:
		if d.version < valkeyVersion {
			fail("a module has attached data to the next key, and Ringraft has no modules; remove that data at the source")
		}
		d.string()
		d.skipLengths(2 * d.length())
	default:
		fail("opcode %d is unknown: the dump is damaged, or from a server after Redis 8.8 or Valkey 9.1", code)
	}
}

// omitOfKey names the key that is being read, if it is among the first.
func (d *decoder) omitOfKey(what string) {
	const namedKeys = 10
	if len(d.Omitted) < namedKeys {
		d.omit(fmt.Sprintf("%s, in key %.200q of database %d", what, d.part.Key, d.part.DB))
	} else {
		d.omit(what + ", in further keys")
	}
}

func (d *decoder) omit(what string) {
	if len(d.Omitted) < 100 && !slices.Contains(d.Omitted, what) {
		d.Omitted = append(d.Omitted, what)
	}
}

// moduleName returns the nine letters in the id of a module's type.
func moduleName(id uint64) string {
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, id))[:9]
}

func (d *decoder) skipModuleData() {
	for kind := d.length(); kind != 0; kind = d.length() {
		switch kind {
		case 1, 2:
			d.length()
		case 3:
			d.next(4)
		case 4:
			d.next(8)
		case 5:
			d.string()
		default:
			damaged("a module's data has a field of kind %d", kind)
		}
	}
}

func (d *decoder) emit(p *Part) {
	if err := d.visit(p); err != nil {
		panic(stop{err, true})
	}
}

// ErrChecksum means that a payload does not end with the checksum of its bytes.
var ErrChecksum = errors.New("the payload's checksum is wrong")

// ReadPayload reads what DUMP or FUNCTION DUMP has returned. The parts get the key and the deadline of head, and refer to b.
func ReadPayload(b []byte, head Part, visit Visitor) error {
	return ReadPayloadWithin(b, head, nil, visit)
}

// ReadPayloadWithin is ReadPayload for a caller that bounds its memory. It asks mayUnpack before it unpacks a string of so many bytes.
func ReadPayloadWithin(b []byte, head Part, mayUnpack func(length int) bool, visit Visitor) error {
	end := len(b) - 2 - 8
	if end < 0 || checksum(0, b[:end+2]) != binary.LittleEndian.Uint64(b[end+2:]) {
		return ErrChecksum
	}
	d := &decoder{input: input{window: b[:end], mayUnpack: mayUnpack}, visit: visit, version: int(binary.LittleEndian.Uint16(b[end:]))}
	return d.run(func() {
		if end > 0 && b[0] != opLibrary {
			d.value(d.byte(), &head)
		}
		for d.used < end {
			if b[0] != opLibrary || d.byte() != opLibrary {
				damaged("bytes follow the value")
			}
			d.emit(&Part{Type: Library, Value: d.string()})
		}
	})
}
