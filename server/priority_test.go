package server

import "testing"

func TestAPriorityIsGivenByIDThenByZoneThenToAll(t *testing.T) {
	t.Parallel()
	const none, refused = -1, -2
	for text, want := range map[string]int64{
		"": none, "0": 0, "10": 10, "n2=0": none, "a=5, 50": 5, "n1=0,a=5": 0, "b=5,50": 50,
		"-1": refused, "high": refused, "n1=1,n1=2": refused, "n1=": refused, "2147483648": refused,
	} {
		cfg := Config{ID: "n1", Zone: "a", ReplicaPriority: text}
		got, given, err := cfg.givenPriority()
		switch {
		case err != nil:
			got = refused
		case !given:
			got = none
		}
		if got != want {
			t.Errorf("%q gives %d (%v), want %d", text, got, err, want)
		}
	}
}
