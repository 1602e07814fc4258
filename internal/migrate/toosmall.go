package migrate

import "errors"

// IsTooSmall reports whether an import has failed because the cluster lacks memory.
func IsTooSmall(err error) bool { return errors.Is(err, errTooSmall) }
