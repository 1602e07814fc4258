// Package pagecache tells whether writes that were never synced have outlasted their process.
//
// Such writes are in the kernel's cache of one mounted file system. They can be lost if the machine starts again, and also if the volume is
// detached and mounted again on the running machine. The files cannot show that: they look as if the process had ended earlier. So a
// process stores the [Identity] of its cache before the first such write, and the next process compares.
//
//	the same boot     by its id, or by its instant. Some containers get a new id at each start, and some see none
//	the same mount    by the kernel's entry for the file system, or by the unique id of the mount point
//
// Neither changes when a process is killed. The kernel's entry also stays when a new container binds the same volume.
//
// See docs/decisions/0016-log.md.
package pagecache

import (
	"encoding/json"
	"errors"
	"strings"
	"time"
)

// Why unsynced writes may be lost.
var (
	ErrOtherBoot  = errors.New("the machine has started again, or it cannot tell")
	ErrOtherMount = errors.New("the volume was mounted again, or it cannot tell")
)

// bootTolerance is by how much two measurements of one boot's instant can differ. Only setting the clock moves the instant itself.
const bootTolerance = 5 * time.Microsecond

// Identity names the cache of a file system. A zero field is unknown.
type Identity struct {
	BootID     string `json:"-"`
	BootTime   int64  `json:"boot_time,omitempty"`   // in ns since the Unix epoch
	FileSystem string `json:"file_system,omitempty"` // differs each time that a volume is mounted, but not where it is only bound
	MountID    uint64 `json:"mount_id,omitempty"`    // is not used again during a boot
	Remote     bool   `json:"remote,omitempty"`      // a server or another process holds the files
}

// Survives returns nil if what was written to the cache id is still in the cache now, or on disk.
func (id Identity) Survives(now Identity) error {
	if !id.sameBoot(now) {
		return ErrOtherBoot
	}
	if !id.sameMount(now) {
		return ErrOtherMount
	}
	return nil
}

func (id Identity) sameBoot(now Identity) bool {
	if id.BootID != "" && id.BootID == now.BootID {
		return true
	}
	return id.BootTime != 0 && time.Duration(now.BootTime-id.BootTime).Abs() <= bootTolerance
}

// sameMount trusts a local file system for which the kernel has no entry.
func (id Identity) sameMount(now Identity) bool {
	switch {
	case id.MountID != 0 && id.MountID == now.MountID:
		return true
	case id.FileSystem != "":
		return id.FileSystem == now.FileSystem
	}
	return !id.Remote
}

// Encode returns a line with the boot id, and one with the rest.
func (id Identity) Encode() []byte {
	rest, _ := json.Marshal(id) // never fails
	return append([]byte(id.BootID+"\n"), rest...)
}

// Decode also takes a boot id alone. For anything else it returns the zero Identity, which survives nothing.
func Decode(encoded []byte) (id Identity) {
	bootID, rest, _ := strings.Cut(string(encoded), "\n")
	if rest != "" {
		err := json.Unmarshal([]byte(rest), &id)
		if err != nil {
			return Identity{}
		}
	}
	id.BootID = bootID
	return id
}
