package admin

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/auth/login"
)

// maxRemovals bounds the rules <password and !hash of one command. Each can cost slow hashes.
const maxRemovals = 16

// passwordRules are the passwords of a user while they change. Like those of aclRules, the methods return what is wrong, or "".
type passwordRules struct {
	verifiers *login.Verifiers
	stored    []access.Secret // before the command

	revoke   bool
	added    []password // their hashes are slow, so they are computed at the end
	dropped  [][]byte   // the hashes of stored ones
	removals int
}

// password is the argument of a rule.
type password struct {
	digest  [sha256.Size]byte
	text    string
	hasText bool
}

// parsePassword takes a word that begins with >, <, # or !.
func parsePassword(word string) (p password, wrong string) {
	text := word[1:]
	if word[0] == '>' || word[0] == '<' {
		return password{sha256.Sum256([]byte(text)), text, true}, checkPassword([]byte(text))
	}
	digest, err := hex.DecodeString(text)
	if err != nil || len(digest) != sha256.Size {
		return p, "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
	}
	return password{digest: [sha256.Size]byte(digest)}, ""
}

func (p password) equals(other password) bool { return p.digest == other.digest }

func (p password) isShort() bool { return p.hasText && len(p.text) < access.MinPassword }

func (r *passwordRules) reset() {
	r.revoke = true
	r.added = nil
	r.dropped = nil
}

func (r *passwordRules) add(word string) string {
	p, wrong := parsePassword(word)
	r.added = append(slices.DeleteFunc(r.added, p.equals), p)
	r.added = newest(r.added, access.MaxSecrets+maxRemovals)
	return wrong
}

func newest(all []password, n int) []password { return all[max(0, len(all)-n):] }

func (r *passwordRules) remove(word string) string {
	p, wrong := parsePassword(word)
	r.removals++
	switch {
	case wrong != "":
		return wrong
	case r.removals > maxRemovals:
		return "a command removes " + strconv.Itoa(maxRemovals) + " passwords at most"
	}
	wasAdded := slices.ContainsFunc(r.added, p.equals)
	r.added = slices.DeleteFunc(r.added, p.equals)
	wasStored, certain := r.drop(p)
	switch {
	case wasAdded || wasStored:
		return ""
	case !certain:
		return "the SHA-256 of a salted password is not known before its next login; remove it with <password"
	}
	return "The password you are trying to remove from the user does not exist"
}

// drop ends the stored secrets of a password. certain is false if one could not be compared.
func (r *passwordRules) drop(p password) (found, certain bool) {
	certain = true
	for _, s := range r.stored {
		if r.revoke || slices.ContainsFunc(r.dropped, func(hash []byte) bool { return slices.Equal(hash, s.Hash) }) {
			continue
		}
		matches, known := r.verifiers.MatchesDigest(login.Secret(s), p.digest[:])
		if p.hasText {
			matches = r.verifiers.Matches(login.Secret(s), p.text)
			known = true
		}
		certain = certain && known
		if matches {
			found = true
			r.dropped = append(r.dropped, s.Hash)
		}
	}
	return found, certain
}

// dropRepeated keeps a password that the user has already from displacing the other one.
func (r *passwordRules) dropRepeated() {
	for _, p := range newest(r.added, access.MaxSecrets) {
		r.drop(p)
	}
}

// secrets returns those to add.
func (r *passwordRules) secrets() (secrets []access.Secret) {
	for _, p := range newest(r.added, access.MaxSecrets) {
		if p.hasText {
			secrets = append(secrets, access.KeepSecret(p.text))
		} else {
			secrets = append(secrets, access.Secret{Hash: p.digest[:]})
		}
	}
	return secrets
}
