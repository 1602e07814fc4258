package op

import (
	"testing"

	"github.com/ringraft/ringraft/rule"
)

func TestNoRedeliveryStaysAwayFromGroups(t *testing.T) {
	plain := rule.Rule{Prefix: "codes:"}
	once := rule.Rule{Prefix: "codes:", NoRedelivery: true}
	if NewGroupRules([]rule.Rule{once}, Slots) != NewGroupRules([]rule.Rule{plain}, Slots) {
		t.Error("the option changes what groups store")
	}
}
