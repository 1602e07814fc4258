package placement

import "fmt"

// FieldError refuses the value of a field, setting or parameter.
type FieldError struct {
	Field   string
	Message string // says the bound that was passed
}

func (e *FieldError) Error() string { return e.Field + ": " + e.Message }

func refuse(field, format string, args ...any) error {
	return &FieldError{Field: field, Message: fmt.Sprintf(format, args...)}
}

// needsLevel refuses a field below the feature level that has it.
func needsLevel(field string, level uint64) error {
	return refuse(field, "needs feature level %d: update all nodes, then run ringraft cluster upgrade", level)
}
