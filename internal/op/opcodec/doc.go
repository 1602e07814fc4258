// Package opcodec decodes the operations of all subjects, and has what must know them all: who may send one, the memory that
// it claims, its marks, and the compression of its values.
//
// # Invariants
//
//   - Each row of the table in package op has exactly one decoder.
//   - A decoded operation refers to the memory of its encoding.
package opcodec
