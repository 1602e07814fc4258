// Package frame writes and reads the frames of a snapshot. It knows nothing of their contents, see package snapfile.
//
// A frame has these fields, with big-endian integers:
//
//	payload length (8)  payload  CRC-32C of the payload (4)
//
// Most frames pass as a whole, through [Writer.Frame] and [Reader.Frame]. One slot can hold most of a group, so its frame passes in parts:
//
//	Writer: Begin → Part… → End
//	Reader: PeekSize → FirstPart → Part… → CheckParts
//
// # Invariants
//
//   - Both ways have the same bytes.
//   - [Reader.Frame] returns only checked payloads. Parts are unchecked until [Reader.CheckParts].
//   - The bytes that a Reader returns are valid until it reads again.
//   - A Reader allocates for the bytes that arrive, not for an announced length.
//   - After an error, all writes of a Writer return that error.
package frame
