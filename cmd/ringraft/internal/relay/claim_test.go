package relay

import "testing"

func TestWhichTargetsAreTheSame(t *testing.T) {
	t.Parallel()
	for pair, same := range map[[2]string]bool{
		{"https://ann:old@a.example/hook?key=1", "https://ann:new@a.example/hook?key=2"}: true,
		{"https://a.example/hook", "https://b.example/hook"}:                             false,
		{"https://a.example/hook", "https://a.example/other"}:                            false,
		{"kafka://a:9092,b:9092/orders", "kafka://b:9092/orders"}:                        true,
		{"kafka://a:9092/orders", "kafka://a:9092/audit"}:                                false,
		{"kafka://a/orders", "nats://a/orders"}:                                          false,
	} {
		if got := fingerprint(pair[0], nil) == fingerprint(pair[1], nil); got != same {
			t.Errorf("%s and %s are the same: %v", pair[0], pair[1], got)
		}
	}
	if fingerprint("", []string{"./mail.sh"}) == fingerprint("", []string{"./stock.sh"}) {
		t.Error("two commands are the same")
	}
}
