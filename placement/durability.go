package placement

// Risk says what acknowledged writes do not survive, or "" if they survive power cuts.
func (s Settings) Risk() string {
	if s.ResetsGroups && s.Durability != 0 {
		return s.durabilityRisk() + "; a group is then reset, and serves again without any keys"
	}
	return s.durabilityRisk()
}

func (s Settings) durabilityRisk() string {
	switch s.Durability {
	case 0:
		return ""
	case 1:
		return "durability os: acknowledged writes survive killed processes, but not a power cut of most nodes"
	}
	return "durability memory: acknowledged writes are lost if most nodes are killed or lose their power"
}
