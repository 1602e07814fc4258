package undo

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// A node takes each short-lived string for a lock that was set because it was absent. Most are markers: deduplication keys, counters and
// codes. A marker must come back. A lock must not, because its holder may have released it. This file tells them apart, and chooses the
// lock when in doubt. See docs/decisions/0104-undo.md.

// Releases visits the keys that clients may have released as locks since the past. complete is false if it may have missed some.
type Releases func(visit func(key []byte)) (complete bool, err error)

var (
	wordsOfName = regexp.MustCompile(`[A-Z]+[a-z]*|[a-z]+`)
	lockWord    = regexp.MustCompile(`^(.*[^bc])?lock(s|ed|ing|key)?$|^(mutex|lease|leader|semaphore|owner|holder)s?$`)
	markerWord  = regexp.MustCompile(`^(de|dedup.*|debounce.*|nonces?|otp|seen)$`) // BullMQ has de
	// plainValue cannot identify a holder. A longer number may be a time or a random token.
	plainValue = regexp.MustCompile(`^(?i)(-?\d{0,9}|[txy]|true|yes|ok|done|sent|seen|processed)$`)
	tokenValue = regexp.MustCompile(`^[\w:.+/=-]{16,}$`)
)

// looksLikeMarker judges a key by its name and its value. A holder with a token checks it before a release. If the key is absent then, no
// log shows the attempt.
func looksLikeMarker(key, value []byte) bool {
	words := wordsOf(key)
	if slices.ContainsFunc(words, lockWord.MatchString) {
		return false
	}
	return plainValue.Match(value) || slices.ContainsFunc(words, markerWord.MatchString)
}

// isUnmarkedLock reports whether a string is a lock although the node did not take it for one. It was set with NX for over an hour, or it
// has a token and ends soon, as BullMQ's do. The name must say so.
func isUnmarkedLock(key []byte, rec op.Record, at int64) bool {
	if rec.Tree || len(rec.Value) > op.MaxLockToken {
		return false
	}
	if !rec.Sticky && !(op.EndsSoon(rec.Deadline, at) && tokenValue.Match(rec.Value)) {
		return false
	}
	words := wordsOf(key)
	return slices.Contains(words, "lock") || slices.Contains(words, "mutex")
}

// wordsOf returns those of a key's name, in lower case.
func wordsOf(key []byte) []string {
	_, name := database.Split(key)
	words := wordsOfName.FindAllString(string(name), -1)
	for i, word := range words {
		words[i] = strings.ToLower(word)
	}
	return words
}

// releasedKeys reads the releases when it first needs them.
type releasedKeys struct {
	source Releases // may be nil
	scope  Scope

	hashes   map[uint64]struct{} // nil until they are read
	complete bool
}

// mayHave reports whether a key may have been released.
func (r *releasedKeys) mayHave(key []byte) (bool, error) {
	if r.hashes == nil && r.source != nil {
		r.hashes = map[uint64]struct{}{}
		complete, err := r.source(r.add)
		if err != nil {
			return true, fmt.Errorf("looking for released locks: %w", err)
		}
		r.complete = complete
	}
	_, found := r.hashes[xxhash.Sum64(key)]
	return found || !r.complete, nil
}

func (r *releasedKeys) add(key []byte) {
	if op.KindOf(key) == op.ValueKind && r.scope.covers(key) {
		r.hashes[xxhash.Sum64(key)] = struct{}{}
	}
}

// unlocked returns the record that comes back for a lock. An image cannot take a part of the locks' share, so the record is only sticky.
func unlocked(rec op.Record) op.Record {
	rec.Lock = false
	rec.Protected = false
	rec.Sticky = true
	return rec
}
