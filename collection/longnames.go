package collection

import "fmt"

// Names are keys of the tree, and an inner page can have three keys however long they are. Each page must fit into one message, or it could
// not be restored from a backup.
const (
	// MaxName is the length of the longest member of a set or sorted set, and of the longest name of a hash field, in bytes.
	MaxName = 5 << 20
	// MaxConsumerName is that of a consumer or consumer group. A key can have both.
	MaxConsumerName = 2 << 20
)

// CheckNames returns an error if a command would add a name that is too long. [Verb.Do] does not check that, since old logs can have one.
func (v *Verb) CheckNames(args [][]byte) error {
	if v.access != writes {
		return nil
	}
	switch v.Type {
	case Set, Sorted:
		return checkLengths("a member", args, 1, MaxName)
	case Hash:
		return checkLengths("the name of a field", args, 2, MaxName)
	case Stream:
		if v.Name != "xadd" && v.Name != "stream|add" && v.Name != "stream|copy" {
			return checkLengths("the name of a consumer or group", args, 1, MaxConsumerName)
		}
	}
	return nil
}

func checkLengths(what string, args [][]byte, stride, limit int) error {
	for i := 0; i < len(args); i += stride {
		if len(args[i]) > limit {
			return fmt.Errorf("%s has %d bytes; the limit is %d", what, len(args[i]), limit)
		}
	}
	return nil
}
