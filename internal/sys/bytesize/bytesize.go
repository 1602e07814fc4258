// Package bytesize formats sizes for people.
package bytesize

import "fmt"

// Format returns a rounded size such as "1.5 GiB".
func Format[N ~int | ~int64 | ~uint64 | ~float64](bytes N) string {
	size := float64(bytes)
	if size < 1024 {
		return fmt.Sprintf("%.0f B", size)
	}
	for _, unit := range []string{"KiB", "MiB", "GiB"} {
		size /= 1024
		if size < 1024 {
			return fmt.Sprintf("%.1f %s", size, unit)
		}
	}
	return fmt.Sprintf("%.1f TiB", size/1024)
}
