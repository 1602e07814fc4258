package sizing

import "testing"

func TestAFullFeedTakesNothingFromTheRecords(t *testing.T) {
	s := Divide(512*mib, 0)
	const pieces = 40 * mib
	for _, feed := range []int64{0, s.Feed / 2, s.Feed, s.Feed + mib} {
		use := RecordUse{Held: s.Records + pieces + feed, Groups: []GroupUse{{Committed: s.Records, Pending: pieces, Feed: feed}}}
		if got, want := s.Spare(use), -pieces-max(feed-s.Feed, 0); got != want {
			t.Errorf("with a feed of %d bytes, %d are spare, want %d", feed, got, want)
		}
	}
}
