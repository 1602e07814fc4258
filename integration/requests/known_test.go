package requests

import "regexp"

// knownFault is a fault of the product that is not fixed yet. Its trials still check all other properties.
type knownFault struct {
	property string
	trials   string // a regular expression for SCENE/SAMPLE/FORM
	cause    string
}

// knownFaults must shrink. A difference that is meant to stay belongs in the manual, and in differences_test.go.
var knownFaults = []knownFault{
	{"eviction", dumpsInAScript, unknownIntent},
	{"growth", dumpsInAScript, "a script runs again each time that it has waited for memory"},
	{"replies", dumpsInAScript, unknownIntent + ", also the key that it reads"},
	{"eviction", `^huge-many/SETRANGE_.*/multi$`, "a commit is in memory three times beside its request"},
}

const (
	dumpsInAScript = `^huge-one/DUMP_.*/script$`
	unknownIntent  = "a script may go on to write, so a full node evicts what it lacks"
)

// knownCause returns "" unless the trial is known to lack a property.
func (tr trial) knownCause(property string) string {
	for _, known := range knownFaults {
		if known.property == property && regexp.MustCompile(known.trials).MatchString(tr.name()) {
			return known.cause
		}
	}
	return ""
}
