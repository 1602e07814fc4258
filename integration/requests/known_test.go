package requests

import "regexp"

// knownFault is a fault of the product that is not fixed yet. Its trials still check all other properties.
type knownFault struct {
	property string
	trials   string // a regular expression for SCENE/SAMPLE/FORM
	cause    string
}

// knownFaults must shrink. A difference that is meant to stay belongs in the manual, and in differences_test.go.
var knownFaults = []knownFault{}

// knownCause returns "" unless the trial is known to lack a property.
func (tr trial) knownCause(property string) string {
	for _, known := range knownFaults {
		if known.property == property && regexp.MustCompile(known.trials).MatchString(tr.name()) {
			return known.cause
		}
	}
	return ""
}
