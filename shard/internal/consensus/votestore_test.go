package consensus

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

func TestAVoteTakesOneWriteAndFollowsRaftsRules(t *testing.T) {
	end := position{term: 3, index: 10}
	for name, tc := range map[string]struct {
		role     raft.RaftState
		asked    uint64   // the term of the last request, which came from "a"
		offered  position // its log
		foreseen string   // whose vote a crash leaves behind, after term 5 is stored
		cast     string
		writes   int
	}{
		"a candidate":          {role: raft.Candidate, foreseen: "self", cast: "self", writes: 1},
		"a voter":              {asked: 5, offered: end, foreseen: "a", cast: "a", writes: 1},
		"a shorter log":        {asked: 5, offered: position{3, 9}, cast: "b", writes: 2},
		"an older log":         {asked: 5, offered: position{2, 99}, cast: "b", writes: 2},
		"an earlier request":   {asked: 4, offered: end, cast: "a", writes: 2},
		"Raft chooses another": {asked: 5, offered: end, foreseen: "a", cast: "b", writes: 2},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			writes := 0
			memory, err := storage.NewMemory(storage.Config{Node: "n1"}, func(string) error {
				writes++
				return nil
			})
			must(err)
			defer memory.Close()
			st, err := memory.OpenReplica(1, 1)
			must(err)
			must(st.SaveVote(4, []byte("old")))
			writes = 0
			wantVote := func(in raft.StableStore, want string) {
				t.Helper()
				term, _ := in.GetUint64([]byte(keyTerm))
				voteTerm, _ := in.GetUint64([]byte(keyVoteTerm))
				var candidate []byte
				if voteTerm == term {
					candidate, _ = in.Get([]byte(keyCandidate))
				}
				if term != 5 || string(candidate) != want {
					t.Errorf("a vote for %q in term %d, want %q in 5", candidate, term, want)
				}
			}
			s := &voteStore{store: st, self: "self", entered: func() {}, state: func() (raft.RaftState, position) { return tc.role, end }}
			s.observe(&raft.Observation{Data: raft.RequestVoteRequest{
				RPCHeader: raft.RPCHeader{Addr: []byte("a")}, Term: tc.asked, LastLogTerm: tc.offered.term, LastLogIndex: tc.offered.index,
			}})
			must(s.SetUint64([]byte(keyTerm), 5))
			wantVote(st.Stable, tc.foreseen)
			wantVote(s, "")
			must(errors.Join(s.SetUint64([]byte(keyVoteTerm), 5), s.Set([]byte(keyCandidate), []byte(tc.cast))))
			must(s.SetUint64([]byte(keyTerm), 5))
			wantVote(st.Stable, tc.cast)
			wantVote(s, tc.cast)
			if writes != tc.writes {
				t.Errorf("%d writes, want %d", writes, tc.writes)
			}
		})
	}
}
