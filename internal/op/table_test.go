package op

// Specs returns the table in the order of codes.
func Specs() []Spec {
	var known []Spec
	for _, s := range specs {
		if s.Name != "" {
			known = append(known, s)
		}
	}
	return known
}
