package login

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"log/slog"
	"slices"
)

const (
	saltBytes = 16
	rounds    = 100_000 // of PBKDF2: some 20 ms
	tagBytes  = 16
	// AdvisedLength is the length of the shortest password without a warning, in bytes.
	AdvisedLength = 12
)

// Secret is access.Secret.
type Secret struct {
	Hash     []byte
	Salt     []byte
	Verifier []byte
}

// NewSecret computes the slow hash of a password, and its verifier.
func NewSecret(password string) Secret {
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails
	return Secret{Hash: slowHash(password, salt), Salt: salt, Verifier: newVerifier(password, salt)}
}

func slowHash(password string, salt []byte) []byte {
	hash, err := pbkdf2.Key(sha256.New, password, salt, rounds, sha256.Size)
	if err != nil {
		panic(err) // only for parameters that are wrong
	}
	return hash
}

// newVerifier returns two tags. The first is for logins. Its key is the password, as in PBKDF2, so both accept the same texts. The second
// finds the password by its SHA-256, for the ACL rule !hash.
func newVerifier(password string, salt []byte) []byte {
	digest := sha256.Sum256([]byte(password))
	return slices.Concat(tag([]byte(password), salt), tag(digest[:], salt))
}

func tag(key, salt []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(salt)
	return mac.Sum(nil)[:tagBytes]
}

// WarnOfShortPassword logs that a user was given a password below AdvisedLength.
func WarnOfShortPassword(log *slog.Logger, user string) {
	log.Warn("a short password is easy to guess; choose one of 12 bytes or more", "user", user)
}
