package tasks

// Mutex is a lock whose holder may wait for a timer. Fake time stands still while a goroutine waits for a sync.Mutex, so a simulation
// would hang on that one.
type Mutex chan struct{}

// NewMutex returns an unlocked mutex.
func NewMutex() Mutex { return make(Mutex, 1) }

// Lock waits until the mutex is free, and takes it.
func (m Mutex) Lock() { m <- struct{}{} }

// Unlock frees a locked mutex.
func (m Mutex) Unlock() { <-m }
