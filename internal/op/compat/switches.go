package compat

// Switches turn on the fixes and formats that change what an entry does. All replicas of a group must start them at the same index. So a
// group takes them from its log, some time after the cluster has reached their level. op.GroupSettings describes each of them.
type Switches struct {
	Corrected    bool
	LikeRedis    bool
	DensePages   bool
	Routine      bool
	Compact      bool
	SafeEviction bool
	LongRecords  bool
	Tenants      bool
	LenientLocks bool
	SafeDefaults bool
}

// Switches returns the switches that groups turn on at this level.
func (f *Facts) Switches() Switches {
	return Switches{
		Corrected:    f.Corrections,
		LikeRedis:    f.LikeRedis,
		DensePages:   f.DensePages,
		Routine:      f.Routine,
		Compact:      f.Compact,
		SafeEviction: f.SafeEviction,
		LongRecords:  f.Transfers,
		Tenants:      f.Tenants,
		LenientLocks: f.LenientLocks,
		SafeDefaults: f.SafeDefaults,
	}
}
