// Package valuebuf keeps the values that an operation has looked up. The cache may move a short value at its next change, so a value
// that must live longer is copied. A value over lru.Lasting has memory of its own, never changes, and is not copied.
package valuebuf
