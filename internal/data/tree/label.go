package tree

import "encoding/binary"

// Label is two numbers in an encoded tree, which can be read and replaced without opening it. Most trees have none. An opened tree
// forgets its label.
type Label [2]int64

const (
	labelStart = 2
	labelEnd   = labelStart + 16
)

func isLabeled(encoded []byte) bool { return len(encoded) >= labelEnd && encoded[0]&hasLabel != 0 }

// behindLabel returns the rest of an encoded tree of at least two bytes.
func behindLabel(encoded []byte) []byte {
	if isLabeled(encoded) {
		return encoded[labelEnd:]
	}
	return encoded[labelStart:]
}

// LabelOf returns the label of an encoded tree, or zeros.
func LabelOf(encoded []byte) Label {
	if !isLabeled(encoded) {
		return Label{}
	}
	return Label{int64(binary.BigEndian.Uint64(encoded[labelStart:])), int64(binary.BigEndian.Uint64(encoded[labelStart+8:]))}
}

// AppendLabeled appends an encoded tree with another label.
func AppendLabeled(b, encoded []byte, l Label) []byte {
	b = append(b, encoded[0]|hasLabel, encoded[1])
	for _, n := range l {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return append(b, behindLabel(encoded)...)
}
