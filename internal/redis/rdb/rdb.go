// Package rdb reads and writes the dumps of Redis and Valkey: RDB files, and the payloads of DUMP.
//
// Invariants:
//
//   - A large key is read in parts, so memory does not grow with it. Only a stream's consumer groups are held whole.
//   - No length in the input is trusted. Memory is taken as the bytes arrive.
//   - Whatever is left out is named in [Summary.Omitted]. An unknown type is an error, since it has no length.
package rdb

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Type is what TYPE says of a key.
type Type string

const (
	String  Type = "string"
	List    Type = "list"
	Set     Type = "set"
	Sorted  Type = "zset"
	Hash    Type = "hash"
	Stream  Type = "stream"
	Library Type = "library" // of functions. It has no key, and Value is its text
)

// Part is a key, or some elements of one. Times are ms since the Unix epoch, and a deadline of 0 is none.
type Part struct {
	DB       int
	Key      []byte
	Type     Type
	Deadline int64
	From     int  // elements in earlier parts of the key
	More     bool // another part follows

	Value    []byte // of a string
	Elements []Element
	Entries  []Entry      // of a stream
	State    *StreamState // in the last part of a stream
}

// Element is an element of a list, a member of a set, or a field of a hash.
type Element struct {
	Name     []byte
	Value    []byte // of a field
	Deadline int64  // of a field
	Score    float64
}

// ID is that of a stream's entry.
type ID struct{ Ms, Seq uint64 }

func (id ID) compare(to ID) int {
	return cmp.Or(cmp.Compare(id.Ms, to.Ms), cmp.Compare(id.Seq, to.Seq))
}

func (id ID) String() string { return fmt.Sprintf("%d-%d", id.Ms, id.Seq) }

func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

func (id *ID) UnmarshalText(text []byte) error {
	ms, seq, _ := strings.Cut(string(text), "-")
	var badMs, badSeq error
	id.Ms, badMs = strconv.ParseUint(ms, 10, 64)
	if id.Seq, badSeq = strconv.ParseUint(seq, 10, 64); badMs != nil || badSeq != nil {
		return fmt.Errorf("%.64q is no id of a stream entry, such as 1700000000000-0", text)
	}
	return nil
}

// Entry is an entry of a stream.
type Entry struct {
	ID     ID
	Fields [][]byte // names and values in turn
}

// StreamState is all of a stream but its entries.
type StreamState struct {
	Last       ID      `json:"last_id"`
	MaxDeleted ID      `json:"max_deleted_id"`
	Added      int64   `json:"entries_added"`
	Groups     []Group `json:"groups,omitempty"`
}

// Group is a consumer group.
type Group struct {
	Name      []byte     `json:"name_base64"`
	Last      ID         `json:"last_id"`
	Read      int64      `json:"entries_read"` // -1: unknown
	Consumers []Consumer `json:"consumers,omitempty"`
}

// Consumer is a member of a group.
type Consumer struct {
	Name    []byte    `json:"name_base64"`
	Seen    int64     `json:"seen"`
	Pending []Pending `json:"pending,omitempty"`
}

// Pending is an entry that was delivered, and not acknowledged.
type Pending struct {
	ID    ID    `json:"id"`
	Since int64 `json:"since"`
	Times int64 `json:"times"`
}

// Len returns the number of elements or entries.
func (p *Part) Len() int { return len(p.Elements) + len(p.Entries) }

// Size returns the bytes of all its strings, without the key.
func (p *Part) Size() int {
	size := len(p.Value)
	for i := range p.Elements {
		size += len(p.Elements[i].Name) + len(p.Elements[i].Value)
	}
	for _, e := range p.Entries {
		for _, field := range e.Fields {
			size += len(field)
		}
	}
	return size
}

// HasFieldDeadlines reports whether a field of a hash expires.
func (p *Part) HasFieldDeadlines() bool {
	return p.Type == Hash && slices.ContainsFunc(p.Elements, func(e Element) bool { return e.Deadline != 0 })
}

// Join adds the next part of a key. It never fails, and fits where a visitor is wanted.
func (p *Part) Join(next *Part) error {
	if next.From == 0 {
		*p = *next
		return nil
	}
	p.Elements = append(p.Elements, next.Elements...)
	p.Entries = append(p.Entries, next.Entries...)
	p.State = next.State
	p.Deadline = next.Deadline
	p.More = next.More
	return nil
}

// The first byte of a key or of a payload.
const (
	typeString          = 0
	typeList            = 1
	typeSet             = 2
	typeSortedText      = 3
	typeHash            = 4
	typeSorted          = 5
	typeModuleEarly     = 6
	typeModule          = 7
	typeZipmap          = 9
	typeListZiplist     = 10
	typeIntset          = 11
	typeSortedZiplist   = 12
	typeHashZiplist     = 13
	typeQuicklist       = 14
	typeStream          = 15
	typeHashListpack    = 16
	typeSortedListpack  = 17
	typeQuicklist2      = 18
	typeStreamCounted   = 19 // each later type of stream adds to the one before
	typeSetListpack     = 20
	typeStreamActive    = 21
	typeHashValkey      = 22
	typeHashEarly       = 22 // the release candidates of Redis 7.4 wrote this type and the next
	typeHashEarlyLP     = 23
	typeHashExpiring    = 24
	typeHashExpiringLP  = 25
	typeStreamProducers = 26
	typeStreamNacks     = 27
	typeArray           = 28
)

// The first byte of everything else.
const (
	opSlotImport = 243 // in Valkey. In Redis, it is a module's data about the next key
	opSlotSizes  = 244
	opLibrary    = 245
	opModuleAux  = 247
	opIdle       = 248
	opFrequency  = 249
	opAux        = 250
	opSizes      = 251
	opDeadline   = 252
	opSeconds    = 253
	opDatabase   = 254
	opEnd        = 255
)

// fieldExpiryVersion is the first version of the format in which Redis has deadlines of fields.
const fieldExpiryVersion = 12

// valkeyVersion is the first version of the format that only Valkey has.
const valkeyVersion = 80

// crcTables are those of CRC-64/Jones, for eight bytes at a time. Package crc64 would build them again in each call.
var crcTables = sync.OnceValue(func() *[8]crc64.Table {
	t := &[8]crc64.Table{*crc64.MakeTable(0x95ac9329ac4bc9b5)}
	for n := 1; n < len(t); n++ {
		for i, before := range t[n-1] {
			t[n][i] = t[0][byte(before)] ^ before>>8
		}
	}
	return t
})

func checksum(crc uint64, b []byte) uint64 {
	t := crcTables()
	for ; len(b) >= 8; b = b[8:] {
		x := crc ^ binary.LittleEndian.Uint64(b)
		crc = t[7][byte(x)] ^ t[6][byte(x>>8)] ^ t[5][byte(x>>16)] ^ t[4][byte(x>>24)] ^ t[3][byte(x>>32)] ^ t[2][byte(x>>40)] ^ t[1][byte(x>>48)] ^ t[0][x>>56]
	}
	for _, c := range b {
		crc = t[0][byte(crc)^c] ^ crc>>8
	}
	return crc
}
