package placement_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

func TestSettingsOfTheArchive(t *testing.T) {
	t.Parallel()
	m := placement.Map{FeatureLevel: op.Transfers}
	for _, c := range []struct{ name, value, want string }{
		{"archive", "/mnt/backups", "/mnt/backups"},
		{"archive", "s3://bucket/prod?region=eu-west-1", "s3://bucket/prod?region=eu-west-1"},
		{"archive", "none", "none"},
		{"archive", "", "must be none, s3://"},
		{"archive", "id:hunter2@bucket", "or an absolute path"},
		{"archive", "s3://id:hunter2@bucket", "must not contain credentials"},
		{"archive", "/mnt/\x1b[2J", "without control characters"},
		{"archive", strings.Repeat("/a", 3000), "the limit is 4096"},
		{"archive-keep", "48h", "2d"},
		{"archive-keep", "7d", "7d"},
		{"archive-keep", "90m", "1h30m0s"},
		{"archive-keep", "59s", "between 1m and 36500d"},
		{"archive-keep", "-1d", "between 1m and 36500d"},
		{"archive-max-bytes", "0", "0"},
		{"archive-max-bytes", "2g", "2GiB"},
		{"archive-recipient", "age1a,age1b", "age1a,age1b"},
		{"archive-recipient", "none", "none"},
		{"archive-recipient", "", "must be none, or public keys"},
		{"archive-recipient", "AGE-SECRET-KEY-1", "must be none, or public keys"},
		{"await-restore", "on", "can only be turned off"},
	} {
		next, err := m.WithSetting(c.name, c.value)
		if err != nil {
			if !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "SECRET-") || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%+v: got %v", c, err)
			}
			continue
		}
		for _, s := range next.ListSettings() {
			if s.Name == c.name && (s.Value != c.want || next.Epoch != 1) { // even the default is a choice
				t.Errorf("%+v: got %q at epoch %d", c, s.Value, next.Epoch)
			}
		}
	}
	m.FeatureLevel--
	if _, err := m.WithSetting("archive-keep", "1d"); err == nil || bytes.Contains(op.EncodeDetail(m), []byte("archive")) {
		t.Errorf("an older level takes the setting, or its map has the field: %v", err)
	}
}
