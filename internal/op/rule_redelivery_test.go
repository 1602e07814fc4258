package op

import (
	"testing"

	"github.com/ringraft/ringraft/rule"
)

func TestNoRedeliveryStaysAwayFromOlderNodes(t *testing.T) {
	plain := rule.Rule{Prefix: "codes:"}
	once := rule.Rule{Prefix: "codes:", NoRedelivery: true}
	older := Limits{Features: RedeliveryRules - 1}
	if err := Check(SetRule{Rule: once}, older); err == nil {
		t.Error("a cluster below the feature level accepts the option")
	}
	if err := Check(SetRule{Rule: plain}, older); err != nil {
		t.Errorf("a rule without the option: %v", err)
	}
	if NewGroupRules([]rule.Rule{once}, Slots) != NewGroupRules([]rule.Rule{plain}, Slots) {
		t.Error("the option changes what groups store")
	}
}
