package access

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"strings"
)

// Secret is what the cluster keeps of a secret.
type Secret struct {
	Hash []byte `codec:"hash"`
	// Salt is for passwords that people have chosen. Their hash is slow. Without salt, it is a secret that [NewSecret] has
	// made, which nobody can guess, or the SHA-256 of a password from Redis.
	Salt []byte `codec:"salt,omitempty"`
}

const (
	madePrefix = "rr_" // of secrets that NewSecret makes
	madeBytes  = 32    // random ones
	saltBytes  = 16
	rounds     = 100_000 // of PBKDF2: some 20 ms
	// MinPassword is the length of the shortest password, in bytes, and MaxPassword that of the longest.
	MinPassword = 12
	MaxPassword = 512
)

// NewSecret makes a secret, and returns what to keep of it.
func NewSecret() (text string, kept Secret) {
	b := make([]byte, madeBytes)
	_, _ = rand.Read(b) // never fails
	text = madePrefix + base64.RawURLEncoding.EncodeToString(b)
	return text, KeepSecret(text)
}

// KeepSecret returns what to keep of a secret, which may be a password.
func KeepSecret(text string) Secret {
	if made(text) {
		sum := sha256.Sum256([]byte(text))
		return Secret{Hash: sum[:]}
	}
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails
	return Secret{Hash: slowHash(text, salt), Salt: salt}
}

// made reports whether a text can be a secret of NewSecret.
func made(text string) bool {
	rest, ok := strings.CutPrefix(text, madePrefix)
	b, err := base64.RawURLEncoding.DecodeString(rest)
	return ok && err == nil && len(b) == madeBytes
}

func slowHash(text string, salt []byte) []byte {
	hash, err := pbkdf2.Key(sha256.New, text, salt, rounds, sha256.Size)
	if err != nil {
		panic(err) // only for parameters that are wrong
	}
	return hash
}

// is reports whether s was kept of the text.
func (s Secret) is(text string) bool {
	if s.salted() {
		return subtle.ConstantTimeCompare(slowHash(text, s.Salt), s.Hash) == 1
	}
	sum := sha256.Sum256([]byte(text))
	return subtle.ConstantTimeCompare(sum[:], s.Hash) == 1
}

func (s Secret) salted() bool { return len(s.Salt) > 0 }

func (s Secret) equals(other Secret) bool { return bytes.Equal(s.Hash, other.Hash) }
