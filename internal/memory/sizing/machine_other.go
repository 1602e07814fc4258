//go:build !darwin

package sizing

// memoryWithoutProc returns 0: only /proc tells the machine's memory here.
func memoryWithoutProc() int64 { return 0 }
