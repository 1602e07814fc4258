package command

// Use says whether a command is a use of the keys that it looks up, for the order of eviction. A change of a key is always one.
type Use uint8

const (
	UsualUse  Use = iota // unless the client has set NO-TOUCH
	NoUse                // it only inspects them
	AlwaysUse            // even under NO-TOUCH
)

// Touches reports whether the command of a client is a use.
func (cmd *Spec) Touches(noTouch bool) bool {
	return cmd.Use == AlwaysUse || cmd.Use == UsualUse && !noTouch
}
