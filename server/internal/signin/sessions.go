package signin

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
)

const (
	lifetime    = 12 * time.Hour
	maxSessions = 4096
)

var (
	errUnknownSession = errors.New("this node no longer knows your sign-in: it has restarted, or another node has answered")
	errExpired        = errors.New("your sign-in has ended after 12 hours")
)

// sessionID is the hash of a token.
type sessionID [sha256.Size]byte

func idOf(token string) sessionID { return sha256.Sum256([]byte(token)) }

type session struct {
	proof access.Proof
	begun time.Time
	ended error // it stays for its reason, and so that an enabled user does not get it back
}

// sessions are the sign-ins at this node. The zero value has none.
type sessions struct {
	mu   sync.Mutex
	byID map[sessionID]*session
}

// begin returns the token of a new session.
func (s *sessions) begin(proof access.Proof) (token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil {
		s.byID = map[sessionID]*session{}
	}
	if len(s.byID) >= maxSessions {
		s.makeRoomLocked()
	}
	token = rand.Text()
	s.byID[idOf(token)] = &session{proof: proof, begun: time.Now()}
	return token
}

// makeRoomLocked removes the sessions that have ended, or else the oldest one of the user who has most. So nobody can sign others out.
func (s *sessions) makeRoomLocked() {
	maps.DeleteFunc(s.byID, func(_ sessionID, old *session) bool { return old.ended != nil || time.Since(old.begun) > lifetime })
	if len(s.byID) < maxSessions {
		return
	}
	counts := map[*access.User]int{}
	var greediest *access.User
	for _, old := range s.byID {
		u := old.proof.User()
		counts[u]++
		if counts[u] > counts[greediest] {
			greediest = u
		}
	}
	var oldestID sessionID
	var oldest *session
	for id, old := range s.byID {
		if old.proof.User() == greediest && (oldest == nil || old.begun.Before(oldest.begun)) {
			oldestID = id
			oldest = old
		}
	}
	delete(s.byID, oldestID)
}

// user returns whose session a token names, or why that has ended. An error of verify ends it.
func (s *sessions) user(token string, verify func(access.Proof) error) (*access.User, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.byID[idOf(token)]
	switch {
	case found == nil:
		return nil, errUnknownSession
	case found.ended != nil:
	case time.Since(found.begun) > lifetime:
		found.ended = errExpired
	default:
		found.ended = verify(found.proof)
	}
	if found.ended != nil {
		return nil, found.ended
	}
	return found.proof.User(), nil
}

func (s *sessions) end(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byID, idOf(token))
}
