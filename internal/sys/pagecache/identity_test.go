package pagecache

import (
	"errors"
	"testing"
)

func TestSurvives(t *testing.T) {
	t.Parallel()
	const boot = 1_800_000_000_000_000_000
	disk := Identity{BootID: "a", BootTime: boot, FileSystem: "ext4/sdb#7", MountID: 40}
	share := Identity{BootID: "a", BootTime: boot, MountID: 40, Remote: true}
	for name, tc := range map[string]struct {
		before, now Identity
		want        error
	}{
		"a killed process":             {disk, disk, nil},
		"a new container":              {disk, Identity{BootID: "a", BootTime: boot, FileSystem: "ext4/sdb#7", MountID: 41}, nil},
		"a container's own boot id":    {disk, Identity{BootID: "b", BootTime: boot + 900, FileSystem: "ext4/sdb#7"}, nil},
		"no boot id":                   {Identity{BootTime: boot}, Identity{BootTime: boot - 900}, nil},
		"a clock that was set":         {disk, Identity{BootID: "a", BootTime: boot + 1e9, FileSystem: "ext4/sdb#7"}, nil},
		"a reboot":                     {disk, Identity{BootID: "b", BootTime: boot + 1e9, FileSystem: "ext4/sdb#7", MountID: 40}, ErrOtherBoot},
		"a reboot without a boot id":   {Identity{BootTime: boot}, Identity{BootTime: boot + 1e6}, ErrOtherBoot},
		"nothing is known":             {Identity{}, Identity{}, ErrOtherBoot},
		"a volume is mounted again":    {disk, Identity{BootID: "a", BootTime: boot, FileSystem: "ext4/sdb#9", MountID: 41}, ErrOtherMount},
		"/sys is hidden now":           {disk, Identity{BootID: "a", BootTime: boot, MountID: 41}, ErrOtherMount},
		"a share stays mounted":        {share, share, nil},
		"a share is mounted again":     {share, Identity{BootID: "a", MountID: 41, Remote: true}, ErrOtherMount},
		"a share on an old kernel":     {Identity{BootID: "a", Remote: true}, Identity{BootID: "a", Remote: true}, ErrOtherMount},
		"a local system without entry": {Identity{BootID: "a", MountID: 40}, Identity{BootID: "a", MountID: 41}, nil},
	} {
		if err := Decode(tc.before.Encode()).Survives(tc.now); !errors.Is(err, tc.want) {
			t.Errorf("%s: got %v, want %v", name, err, tc.want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, seed := range []string{"", "a\n", "a\n{", "a\n" + `{"boot_time":5,"mount_id":4,"remote":true}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		id := Decode(encoded)
		if again := Decode(id.Encode()); again != id {
			t.Errorf("got %+v, then %+v", id, again)
		}
	})
}

func TestDecode(t *testing.T) {
	t.Parallel()
	for encoded, want := range map[string]Identity{
		"":                       {},
		"a\n":                    {BootID: "a"}, // of release 1.5.0
		"a\n" + `{"mount_id":4}`: {BootID: "a", MountID: 4},
		"a\n" + `{"mount_id":4`:  {},
	} {
		if got := Decode([]byte(encoded)); got != want {
			t.Errorf("%q: got %+v, want %+v", encoded, got, want)
		}
	}
}
