package heaplimit

import (
	"runtime"
	"runtime/debug"
	"testing"
	"weak"
)

func TestGarbageGoesOnlyIfItIsInTheWay(t *testing.T) {
	const size, room = 8 * Large, 12 * Large
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	debug.FreeOSMemory()
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(measure().resident + room))
	value := make([]byte, size)
	garbage := weak.Make(&value[0])
	runtime.KeepAlive(value)

	MakeRoom(Large)
	if garbage.Value() == nil {
		t.Fatal("an allocation that fits has caused a collection")
	}
	if excess := Excess(); excess > size-room+Large || excess < size-room-Large {
		t.Errorf("the excess is %d bytes, want about %d", excess, size-room)
	}
	MakeRoom(size)
	if garbage.Value() != nil || Lacks(size) {
		t.Error("the garbage is still in the way")
	}
}
