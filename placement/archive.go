package placement

import (
	"cmp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
)

// This file has the settings of the archive. They belong to the archive's location, so backups leave them out. See
// docs/decisions/0103-archive.md.

// The names of the settings in [Archive].
const (
	ArchiveSetting          = "archive"
	ArchiveKeepSetting      = "archive-keep"
	ArchiveMaxBytesSetting  = "archive-max-bytes"
	ArchiveRecipientSetting = "archive-recipient"
	AwaitRestoreSetting     = "await-restore"
)

// NoArchive is the value of the setting archive that turns the archive off.
const NoArchive = "none"

// NoRecipient is the value of archive-recipient that turns encryption off.
const NoRecipient = "none"

const (
	day              = 24 * time.Hour
	usualArchiveKeep = 7 * day
	mostKeptDays     = 100 * 365
	// maxRecipients is in bytes. A post-quantum key has about 2,000.
	maxRecipients = 16 << 10
	// maxLocation is in bytes.
	maxLocation = 4096
)

// Archive has the settings of a cluster's archive. A field is zero until somebody has chosen a value, even the default. All need feature
// level op.Transfers.
type Archive struct {
	// Location is an absolute path, an S3 URL without credentials, or NoArchive.
	Location string `codec:"location,omitempty"`
	// KeepMillis is how far back the archive reaches.
	KeepMillis int64 `codec:"keep,omitempty"`
	// MaxBytes is the size above which it drops its oldest times early. -1 is no limit.
	MaxBytes int64 `codec:"max_bytes,omitempty"`
	// Recipients are public keys of age with commas between them, or NoRecipient.
	Recipients string `codec:"recipients,omitempty"`
	// BaseAfter is a log time in ms. Each group needs a base that is not older.
	BaseAfter int64 `codec:"base_after,omitempty"`
	// AwaitsRestore keeps clients away from a new cluster until it has the records and the users of a backup.
	AwaitsRestore bool `codec:"awaits_restore,omitempty"`
}

// Or returns a with the values of other for the settings that nobody has chosen.
func (a Archive) Or(other Archive) Archive {
	a.Location = cmp.Or(a.Location, other.Location)
	a.KeepMillis = cmp.Or(a.KeepMillis, other.KeepMillis)
	a.MaxBytes = cmp.Or(a.MaxBytes, other.MaxBytes)
	a.Recipients = cmp.Or(a.Recipients, other.Recipients)
	return a
}

// Keep returns how far back the archive reaches.
func (a Archive) Keep() time.Duration {
	return cmp.Or(time.Duration(a.KeepMillis)*time.Millisecond, usualArchiveKeep)
}

// List returns the settings in a fixed order.
func (a Archive) List() []Setting {
	keep := a.Keep().String()
	if a.Keep()%day == 0 {
		keep = strconv.Itoa(int(a.Keep()/day)) + "d"
	}
	awaits := "off"
	if a.AwaitsRestore {
		awaits = "on"
	}
	return []Setting{
		{Name: ArchiveSetting, Value: cmp.Or(a.Location, NoArchive), Help: "location of continuous backups: s3://BUCKET/PREFIX, or the absolute path of a directory that all nodes share, default none"},
		{Name: ArchiveKeepSetting, Value: keep, Help: "how far back the archive reaches, such as 36h or 30d, at least 1m, default 7d"},
		{Name: ArchiveMaxBytesSetting, Value: FormatSize(max(a.MaxBytes, 0)), Help: "size above which the archive drops its oldest times early, or 0 for no limit, default 0"},
		{Name: ArchiveRecipientSetting, Value: cmp.Or(a.Recipients, NoRecipient), Help: "public keys to which the archive is encrypted, separated by commas, default none"},
		{Name: AwaitRestoreSetting, Value: awaits, Choices: []string{"off"}, Help: "whether a new cluster refuses clients until it is restored; it can only be turned off, default off"},
	}
}

func isArchiveSetting(name string) bool {
	return name == ArchiveSetting || name == ArchiveKeepSetting || name == ArchiveMaxBytesSetting || name == ArchiveRecipientSetting || name == AwaitRestoreSetting
}

func (m Map) withArchiveSetting(name, value string) (Map, error) {
	if !compat.At(m.FeatureLevel).Transfers {
		return m, needsLevel(name, op.Transfers)
	}
	next, err := m.Archive.set(name, value)
	if err != nil || next == m.Archive {
		return m, err
	}
	m.Archive = next
	m.Epoch++
	return m, nil
}

func (a Archive) set(name, value string) (_ Archive, err error) {
	switch name {
	case ArchiveSetting:
		a.Location = value
		err = checkLocation(value)
	case ArchiveKeepSetting:
		a.KeepMillis, err = parseKeep(value)
	case ArchiveMaxBytesSetting:
		a.MaxBytes, err = parseArchiveBytes(value)
	case ArchiveRecipientSetting:
		a.Recipients = value
		err = checkRecipients(value)
	default:
		a.AwaitsRestore = false
		if value != "off" {
			err = refuse(name, "can only be turned off; start a new cluster with --await-restore")
		}
	}
	return a, err
}

func parseKeep(value string) (ms int64, err error) {
	keep, err := time.ParseDuration(value)
	if number, inDays := strings.CutSuffix(value, "d"); inDays {
		var days uint64
		days, err = strconv.ParseUint(number, 10, 16)
		keep = time.Duration(days) * day
	}
	if err != nil || keep < time.Minute || keep > mostKeptDays*day {
		return 0, refuse(ArchiveKeepSetting, "is %.40q; it must be a time such as 36h or 30d, between 1m and %dd", value, mostKeptDays)
	}
	return keep.Milliseconds(), nil
}

func parseArchiveBytes(value string) (int64, error) {
	bytes, err := ParseSize(value)
	if err != nil {
		return 0, &FieldError{Field: ArchiveMaxBytesSetting, Message: err.Error()}
	}
	return cmp.Or(bytes, -1), nil
}

// checkLocation checks only the form. Its error repeats no value, which could have a password.
func checkLocation(value string) error {
	isURL := strings.HasPrefix(value, "s3://") || strings.HasPrefix(value, "file:///")
	switch {
	case len(value) > maxLocation:
		return refuse(ArchiveSetting, "has %d bytes; the limit is %d", len(value), maxLocation)
	case !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl):
		return refuse(ArchiveSetting, "must be UTF-8 without control characters")
	case isURL && strings.Contains(value, "@"):
		return refuse(ArchiveSetting, "must not contain credentials: give each node AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case !isURL && !strings.HasPrefix(value, "/") && value != NoArchive:
		return refuse(ArchiveSetting, "must be none, s3://BUCKET/PREFIX, or an absolute path")
	}
	return nil
}

// checkRecipients checks only the form. Its error repeats no value, which could be a private key.
func checkRecipients(value string) error {
	if len(value) > maxRecipients {
		return refuse(ArchiveRecipientSetting, "has %d bytes; the limit is %d", len(value), maxRecipients)
	}
	for key := range strings.SplitSeq(value, ",") {
		isKey := strings.HasPrefix(key, "age1") && strings.Trim(key, "abcdefghijklmnopqrstuvwxyz0123456789") == ""
		if !isKey && value != NoRecipient {
			return refuse(ArchiveRecipientSetting, "must be none, or public keys such as age1… with commas between them; ringraft archive keygen makes one")
		}
	}
	return nil
}

// WithNewBase asks all groups for a base of the archive. now is the time of day, in ms since the Unix epoch.
func (m Map) WithNewBase(now int64) (Map, error) {
	if !compat.At(m.FeatureLevel).Transfers {
		return m, needsLevel("base", op.Transfers)
	}
	m.Archive.BaseAfter = now - m.WallOffset + m.LogOffset
	m.Epoch++
	return m, nil
}
