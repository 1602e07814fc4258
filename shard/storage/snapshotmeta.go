package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"
)

// decodeSnapshotMeta reads the description of the snapshot in the folder with a name. It has no checksum, but states most facts twice.
func decodeSnapshotMeta(encoded []byte, name string) (raft.SnapshotMeta, error) {
	var file struct {
		raft.SnapshotMeta
		CRC []byte
	}
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&file); err != nil {
		return raft.SnapshotMeta{}, err
	}
	meta := file.SnapshotMeta
	named := meta.ID == name && strings.HasPrefix(name, fmt.Sprintf("%d-%d-", meta.Term, meta.Index))
	if !named || meta.Version != raft.SnapshotVersionMax {
		return meta, fmt.Errorf("it describes snapshot %q of version %d, with term %d and entry %d", meta.ID, meta.Version, meta.Term, meta.Index)
	}
	for _, member := range meta.Configuration.Servers {
		if string(member.ID) != string(member.Address) || (member.Suffrage == raft.Voter) != listsVoter(meta.Peers, member.Address) {
			return meta, fmt.Errorf("it has an impossible member: %+v", member)
		}
	}
	return meta, nil
}

// listsVoter reports whether Raft's older list of voters has an address. In MessagePack, a string follows its length.
func listsVoter(peers []byte, address raft.ServerAddress) bool {
	const shortString = 0xa0 // the tag of strings below 32 bytes, which includes their length
	length := byte(len(address))
	if length < 32 {
		length |= shortString
	}
	return bytes.Contains(peers, append([]byte{length}, address...))
}
