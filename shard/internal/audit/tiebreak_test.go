package audit

import "testing"

func TestOnlyOnePartyOfATieActs(t *testing.T) {
	const flags = 3
	partyOf := func(bits int) party { return party{leads: bits&1 != 0, replayed: bits&2 != 0, doubtful: bits&4 != 0} }
	for bits := range 1 << (2 * flags) {
		a, b := partyOf(bits), partyOf(bits>>flags)
		first, second := nextTieStep(a, b), nextTieStep(b, a)
		if first != tieWait && second != tieWait {
			t.Errorf("%+v takes step %d, and %+v step %d", a, first, b, second)
		}
		if a.leads && !b.leads && first == tieWait && second == tieWait {
			t.Errorf("%+v and %+v wait for each other", a, b)
		}
	}
}

func TestAReplayDecidesATie(t *testing.T) {
	for name, test := range map[string]struct {
		mine, other party
		want        tieStep
	}{
		"the follower replays first":            {party{}, party{leads: true}, tieReplay},
		"the leader loses against a replay":     {party{leads: true}, party{replayed: true}, tieQuarantine},
		"a doubtful snapshot is not replayed":   {party{doubtful: true}, party{leads: true}, tieWait},
		"the leader replays for a doubtful one": {party{leads: true}, party{doubtful: true}, tieReplay},
		"the leader wins if both are doubtful":  {party{doubtful: true}, party{leads: true, doubtful: true}, tieQuarantine},
		"nobody acts without a leader":          {party{}, party{}, tieWait},
	} {
		if got := nextTieStep(test.mine, test.other); got != test.want {
			t.Errorf("%s: step %d, want %d", name, got, test.want)
		}
	}
}
