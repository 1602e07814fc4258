package login

import (
	"crypto/hmac"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// unusedLife is how long a new verifier stays although the cluster map lacks its secret. It can arrive before that map.
const unusedLife = time.Minute

// Verifiers are those that a node knows. Any goroutine may use them.
type Verifiers struct {
	hashing turn         // for the slow hashes of logins
	added   tasks.Signal // unsent has grown

	mu     sync.Mutex
	byHash map[string]verifier // by the slow hash
	unsent []Entry
}

type verifier struct {
	tags  []byte
	since time.Time
}

// Entry is a verifier on its way to another node.
type Entry struct {
	Hash     []byte `codec:"h"`
	Verifier []byte `codec:"v"`
}

// NewVerifiers returns an empty set.
func NewVerifiers() *Verifiers {
	return &Verifiers{hashing: newTurn(), added: tasks.NewSignal(), byHash: map[string]verifier{}}
}

// Add keeps the verifier of a secret, if it has one. The other nodes get it in the background.
func (v *Verifiers) Add(s Secret) {
	v.mu.Lock()
	defer v.mu.Unlock()
	entry := Entry{s.Hash, s.Verifier}
	isNew := v.putLocked(entry)
	if isNew {
		v.unsent = append(v.unsent, entry)
		v.added.Send()
	}
}

// Receive keeps the verifiers of another node.
func (v *Verifiers) Receive(entries []Entry) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, entry := range entries {
		v.putLocked(entry)
	}
}

func (v *Verifiers) putLocked(e Entry) (isNew bool) {
	_, known := v.byHash[string(e.Hash)]
	if known || len(e.Hash) != sha256.Size || len(e.Verifier) != 2*tagBytes {
		return false
	}
	v.byHash[string(e.Hash)] = verifier{slices.Clone(e.Verifier), time.Now()}
	return true
}

func (v *Verifiers) takeUnsent() []Entry {
	v.mu.Lock()
	defer v.mu.Unlock()
	unsent := v.unsent
	v.unsent = nil
	return unsent
}

// find returns the verifier for a slow hash, or nil.
func (v *Verifiers) find(hash []byte) []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.byHash[string(hash)].tags
}

// retain forgets the verifiers of all other slow hashes, unless they are new.
func (v *Verifiers) retain(hashes [][]byte) {
	used := make(map[string]bool, len(hashes))
	for _, hash := range hashes {
		used[string(hash)] = true
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.byHash, func(hash string, kept verifier) bool { return !used[hash] && time.Since(kept.since) >= unusedLife })
}

// Matches reports whether a secret was made of a password. It computes the slow hash if it must, and bounds no guessing.
func (v *Verifiers) Matches(s Secret, password string) bool {
	matches, known := v.matchesQuickly(s, password)
	if known {
		return matches
	}
	if !hmac.Equal(slowHash(password, s.Salt), s.Hash) {
		return false
	}
	s.Verifier = newVerifier(password, s.Salt)
	v.Add(s)
	return true
}

// matchesQuickly is Matches without the slow hash. known is false if only that can tell.
func (v *Verifiers) matchesQuickly(s Secret, password string) (matches, known bool) {
	if len(s.Salt) == 0 {
		digest := sha256.Sum256([]byte(password))
		return v.MatchesDigest(s, digest[:])
	}
	tags := v.find(s.Hash)
	return tags != nil && hmac.Equal(tags[:tagBytes], tag([]byte(password), s.Salt)), tags != nil
}

// MatchesDigest reports whether a secret was made of the password with a SHA-256. known is false if its verifier is missing.
func (v *Verifiers) MatchesDigest(s Secret, digest []byte) (matches, known bool) {
	if len(s.Salt) == 0 {
		return hmac.Equal(s.Hash, digest), true
	}
	tags := v.find(s.Hash)
	return tags != nil && hmac.Equal(tags[tagBytes:], tag(digest, s.Salt)), tags != nil
}
