package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// Settings are what an operator can change while the cluster runs. In [New], zero fields mean the
// defaults. A field that came with a feature level is 0 in older maps, so that is always its default.
type Settings struct {
	// MaxBytes is the limit of each group's records, in logical bytes. If it is Automatic, groups with fewer slots than the largest have
	// less, see [Map.MaxBytesOf].
	MaxBytes int64 `codec:"max_bytes"`
	// Automatic says that MaxBytes follows from the nodes' memory and from MaxMemory.
	Automatic bool `codec:"automatic,omitempty"`
	// MaxMemory is how many logical bytes each node holds at most while MaxBytes is Automatic. 0 leaves that to its memory.
	MaxMemory int64 `codec:"max_memory,omitempty"`
	// MaxValueBytes is the longest value that a client may write.
	MaxValueBytes int64 `codec:"max_value_bytes"`
	// NoLeases is 1 if replicas get no leases for reads. Then writes never wait for readers.
	NoLeases int64 `codec:"no_leases,omitempty"`
	// ReplaceAfter is how long a node may be silent before others get its replicas, in ms. -1 is for ever.
	ReplaceAfter int64 `codec:"replace_after,omitempty"`
	// MoveRate is the speed at which a node sends data to replicas that join, in bytes/s.
	MoveRate int64 `codec:"move_rate,omitempty"`
	// KeyEvents says which changes of keys Redis clients hear of: a bit for each of keyEventLetters.
	KeyEvents int64 `codec:"key_events,omitempty"`
	// Unbalanced is 1 if no replica moves just to make loads even, or to be in another zone than the others.
	Unbalanced int64 `codec:"unbalanced,omitempty"`
	// Durability is what acknowledged writes survive, see docs/decisions/0016-log.md. 0 is power cuts.
	Durability int64 `codec:"durability,omitempty"`
	// Eviction says which records a full group evicts first. It is an op.Eviction.
	Eviction int64 `codec:"eviction,omitempty"`
	// MaxMemoryPolicy is a rule.Policy. Eviction chooses between its LRU and LFU forms, see [Settings.Policy].
	MaxMemoryPolicy int64 `codec:"maxmemory_policy,omitempty"`
	// DefaultPolicyChosen says that somebody has set maxmemory-policy to the default of release 1.5, or to the LFU form of that.
	DefaultPolicyChosen bool `codec:"default_policy_chosen,omitempty"`
	// PolicyByDefault says that maxmemory-policy is noeviction because nobody has chosen one.
	PolicyByDefault bool `codec:"policy_by_default,omitempty"`
	// MemoryCopies is how many replicas of each group are warm, or 0 for all. It depends on [Map.Copies], so only [Map.WithSetting]
	// changes it.
	MemoryCopies int `codec:"memory_copies,omitempty"`
	// Databases is how many databases Redis clients can select. 0 is 16.
	Databases int64 `codec:"databases,omitempty"`
	// Compress stores all strings that are written from now on in compressed form. Without it, only rules do that for their keys.
	Compress bool `codec:"compress,omitempty"`
	// ResetsGroups lets a group whose majority has lost its data begin again, empty. Automatic limits then also fit the nodes' volumes.
	ResetsGroups bool `codec:"resets_groups,omitempty"`
}

// TellsOf reports whether Redis clients hear of one of the kinds of changes, each a letter of notify-keyspace-events.
func (s Settings) TellsOf(letters string) bool {
	return s.KeyEvents != 0 && strings.ContainsFunc(letters, func(letter rune) bool { return s.KeyEvents>>strings.IndexRune(keyEventLetters, letter)&1 == 1 })
}

// Patience returns how long a node may be silent before it is replaced, or 0 if that never happens.
func (s Settings) Patience() time.Duration {
	return time.Duration(max(cmp.Or(s.ReplaceAfter, usualPatience), 0)) * time.Millisecond
}

// NumDatabases returns the setting databases.
func (s Settings) NumDatabases() int { return max(int(s.Databases), database.LowCount) }

// Speed returns how many bytes a node may send to replicas that join, per second.
func (s Settings) Speed() int64 { return cmp.Or(s.MoveRate, usualMoveRate) }

const (
	usualPatience = 10 * 60 * 1000 // ms
	usualMoveRate = 64 << 20       // bytes/s

	// keyEventLetters are those of notify-keyspace-events in Redis. A stands for the first allKeyEvents.
	keyEventLetters = "g$lshzxetdnKEm"
	allKeyEvents    = 10
)

// CompressSetting is the name of the setting for [Settings.Compress].
const CompressSetting = "compress"

// Setting describes a setting for people.
type Setting struct {
	Name  string // as Set takes it
	Value string // as Set takes it
	Help  string // one line: meaning, bounds, default

	Choices []string // all values, if they are words
}

// setting describes a field of Settings.
type setting struct {
	name, meaning      string
	least, most, usual int64    // usual is the default
	words              []string // for the values 0, 1, and so on; without them the value is a size in bytes
	isTime             bool     // the value is in ms, and -1 is off
	isCount            bool     // the value is a plain number
	isLetters          bool     // the value is a selection of keyEventLetters
	since              uint64   // the feature level that it needs
	field              func(*Settings) *int64
	toggle             func(*Settings) *bool // replaces field; true is the value 1
}

func (d setting) get(s Settings) int64 {
	if d.toggle == nil {
		return *d.field(&s)
	}
	if *d.toggle(&s) {
		return 1
	}
	return 0
}

func (d setting) set(s *Settings, n int64) {
	if d.toggle == nil {
		*d.field(s) = n
		return
	}
	*d.toggle(s) = n == 1
}

// settings returns every setting, in the order in which they are listed.
func settings() []setting {
	return []setting{
		{
			name: "max-bytes", meaning: "logical bytes of records that each group holds before it evicts, or auto to follow the nodes' memory",
			least: 1 << 20, most: 1 << 50, usual: 256 << 20,
			field: func(s *Settings) *int64 { return &s.MaxBytes },
		},
		{
			name: "max-value-bytes", meaning: "maximum value size. At 16MiB, Redis clients can store strings of up to 512 MiB, and elements of up to 64 MiB",
			least: 1, most: 16 << 20, usual: 16 << 20,
			field: func(s *Settings) *int64 { return &s.MaxValueBytes },
		},
		{
			name: "read-leases", meaning: "whether followers serve fresh reads under a lease; writes then wait for them",
			words: []string{"on", "off"}, most: 1, since: op.ReadLeases,
			field: func(s *Settings) *int64 { return &s.NoLeases },
		},
		{
			name: "replace-after", meaning: "how long a node may be silent before other nodes get its replicas, or off",
			isTime: true, least: -1, most: 30 * 24 * 3600 * 1000, usual: usualPatience, since: op.Elastic,
			field: func(s *Settings) *int64 { return &s.ReplaceAfter },
		},
		{
			name: "move-rate", meaning: "bytes per second that a node sends to new replicas",
			least: 1 << 20, most: 1 << 40, usual: usualMoveRate, since: op.MoveRate,
			field: func(s *Settings) *int64 { return &s.MoveRate },
		},
		{
			name: "notify-keyspace-events", meaning: "keyspace notifications for Redis clients",
			isLetters: true, most: 1<<len(keyEventLetters) - 1, since: op.KeyEvents,
			field: func(s *Settings) *int64 { return &s.KeyEvents },
		},
		{
			name: "balance", meaning: "whether replicas move to even out the load, and to spread over zones",
			words: []string{"on", "off"}, most: 1, since: op.Balance,
			field: func(s *Settings) *int64 { return &s.Unbalanced },
		},
		{
			name: "durability", meaning: "what acknowledged writes survive: power cuts (disk), a crash of all processes (os), or of a minority (memory)",
			words: []string{"disk", "os", "memory"}, most: 2, since: op.Durability,
			field: func(s *Settings) *int64 { return &s.Durability },
		},
		{
			name: "eviction", meaning: "whether maxmemory-policy uses LRU or LFU",
			words: []string{"lru", "s3-fifo"}, most: 1, since: op.EvictionPolicy,
			field: func(s *Settings) *int64 { return &s.Eviction },
		},
		{
			name: policySetting, meaning: "which keys a full cluster evicts, unless they have a rule",
			words: rule.PolicyNames(), most: int64(rule.NoEviction), since: op.MemoryRules,
			field: func(s *Settings) *int64 { return &s.MaxMemoryPolicy },
		},
		{
			name: "maxmemory", meaning: "logical bytes of records that each node holds, or 0 to leave that to --memory; a size makes max-bytes auto",
			least: MinCapacity, most: MaxCapacity, since: op.MemoryRules,
			field: func(s *Settings) *int64 { return &s.MaxMemory },
		},
		{
			name: "databases", meaning: "how many databases Redis clients can select",
			isCount: true, least: database.LowCount, most: database.Count, usual: database.LowCount, since: op.Tenants,
			field: func(s *Settings) *int64 { return &s.Databases },
		},
		{
			name: CompressSetting, meaning: "whether all new strings are stored compressed, and not only those under a rule with --compress",
			words: []string{"off", "on"}, most: 1, since: op.Compression,
			toggle: func(s *Settings) *bool { return &s.Compress },
		},
		{
			name: DataLossSetting, meaning: "whether a group whose majority has lost its data waits for an operator, or is reset and serves again without any keys",
			words: []string{"wait", ResetOnLoss}, most: 1, since: op.Resets,
			toggle: func(s *Settings) *bool { return &s.ResetsGroups },
		},
	}
}

// List returns the settings in a fixed order.
func (s Settings) List() []Setting {
	var list []Setting
	s.MaxMemoryPolicy = int64(s.Policy())
	for _, d := range settings() {
		list = append(list, Setting{
			Name:    d.name,
			Value:   d.format(cmp.Or(d.get(s), d.usual)),
			Help:    d.meaning + ", " + d.bounds() + ", default " + cmp.Or(d.format(d.usual), "empty"),
			Choices: d.words,
		})
		if d.name == policySetting { // its zero value is the default of earlier releases
			list[len(list)-1].Help = d.meaning + ", " + d.bounds() + ", default " + rule.NoEviction.String()
		}
		if d.name == "max-bytes" && s.Automatic {
			list[len(list)-1].Value = automatic
		}
	}
	return list
}

// Set returns s with a changed setting. A [FieldError] refuses unknown names, and values out of
// bounds.
func (s Settings) Set(name, value string) (Settings, error) {
	if name == policySetting {
		return s.withPolicy(value)
	}
	if name == "max-bytes" && value == automatic {
		s.Automatic = true
		return s, nil
	}
	var names []string
	for _, d := range settings() {
		if d.name != name {
			names = append(names, d.name)
			continue
		}
		n, err := d.parse(value)
		if err != nil {
			return s, &FieldError{Field: name, Message: err.Error()}
		}
		if err := d.check(n); err != nil {
			return s, err
		}
		if d.since > 0 && n == d.usual {
			n = 0
		}
		d.set(&s, n)
		s.Automatic = s.Automatic && name != "max-bytes" || name == "maxmemory" && n > 0
		return s, nil
	}
	return s, refuse("setting", "%.40q is not known; there are %s", name, strings.Join(names, ", "))
}

// withDefaults returns s with the default in every zero field that needs one.
func (s Settings) withDefaults() Settings {
	for _, d := range settings() {
		if d.get(s) == 0 && d.since == 0 {
			d.set(&s, d.usual)
		}
	}
	return s
}

func (s Settings) check() error {
	for _, d := range settings() {
		if n := d.get(s); n != 0 || d.since == 0 {
			if err := d.check(n); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d setting) check(n int64) error {
	switch {
	case d.isTime && n > d.most, d.isCount && (n < d.least || n > d.most):
		return refuse(d.name, "is %s; it must lie %s", d.format(n), d.bounds())
	case n != d.usual && (n < d.least || n > d.most):
		return refuse(d.name, "is %d bytes; it must lie %s", n, d.bounds())
	}
	return nil
}

func (d setting) format(n int64) string {
	switch {
	case d.words != nil:
		return d.words[n]
	case d.isLetters:
		return formatLetters(n)
	case d.isCount:
		return strconv.FormatInt(n, 10)
	case d.isTime && n < 0:
		return "off"
	case d.isTime:
		return (time.Duration(n) * time.Millisecond).String()
	}
	return FormatSize(n)
}

func (d setting) parse(value string) (int64, error) {
	switch {
	case d.isLetters:
		return parseLetters(value)
	case d.isCount:
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("is %.40q; it must be a number %s", value, d.bounds())
		}
		return n, nil
	case d.isTime && value == "off":
		return -1, nil
	case d.isTime:
		t, err := time.ParseDuration(value)
		if err != nil || t < time.Minute {
			return 0, fmt.Errorf("is %.40q; it must be off, or a time such as 10m, at least 1m", value)
		}
		return t.Milliseconds(), nil
	case d.words == nil:
		return ParseSize(value)
	}
	n := slices.Index(d.words, value)
	if n < 0 {
		return 0, fmt.Errorf("is %.40q; it must be %s", value, d.bounds())
	}
	return int64(n), nil
}

func (d setting) bounds() string {
	switch {
	case d.words != nil:
		return strings.Join(d.words, " or ")
	case d.isLetters:
		return "empty or some of the letters " + keyEventLetters + "A"
	case d.isTime:
		return fmt.Sprintf("between 1m and %dh", d.most/time.Hour.Milliseconds())
	}
	return "between " + d.format(d.least) + " and " + d.format(d.most)
}

func formatLetters(n int64) (value string) {
	letters := keyEventLetters
	if all := int64(1<<allKeyEvents - 1); n&all == all {
		value, letters, n = "A", letters[allKeyEvents:], n>>allKeyEvents
	}
	for i := range len(letters) {
		if n>>i&1 == 1 {
			value += letters[i : i+1]
		}
	}
	return value
}

func parseLetters(value string) (n int64, err error) {
	for _, letter := range value {
		i := strings.IndexRune(keyEventLetters, letter)
		switch {
		case letter == 'A':
			n |= 1<<allKeyEvents - 1
		case i < 0:
			return 0, fmt.Errorf("is %.40q; it must be a selection of %sA", value, keyEventLetters)
		default:
			n |= 1 << i
		}
	}
	return n, nil
}
