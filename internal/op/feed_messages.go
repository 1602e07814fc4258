package op

import (
	"bytes"
	"encoding/binary"
)

// The Pub/Sub messages of a transaction travel in its commit. Groups keep no such record: they add it to a feed of its own.

// LoggedMessages is a prefix for [Follow]. It asks for the values of [AttachMessages]. No other request gets those.
const LoggedMessages = AttachedPrefix + "messages"

// messagesName begins the name in such a key. With the id, that is longer than any name of [EventNames].
const messagesName = "messages"

// AttachMessages returns the operation for encoded messages. Concurrent transactions with the same id may conflict.
func AttachMessages(slot uint16, id uint64, messages []byte) Attach {
	name := binary.BigEndian.AppendUint64([]byte(messagesName), id)
	return Attach{Key: AttachedKey(slot, NamesKind, name), Value: messages}
}

// IsMessagesKey reports whether a key is one of [AttachMessages].
func IsMessagesKey(key []byte) bool {
	return len(key) == AttachedHead+len(messagesName)+8 && KindOf(key) == NamesKind && bytes.HasPrefix(key[AttachedHead:], []byte(messagesName))
}
